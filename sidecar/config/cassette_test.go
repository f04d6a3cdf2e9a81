package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestACassetteNeedsNoBackendsToPlay(t *testing.T) {
	for _, c := range []struct {
		mode string
		env  []string
		want Cassette
	}{
		{"play", nil, Cassette{Mode: CassettePlay}},
		{"auto", []string{"CI=true"}, Cassette{Mode: CassettePlay, InCI: true}},
		{"auto", []string{"CI=woodpecker"}, Cassette{Mode: CassettePlay, InCI: true}},
		{"auto", []string{"CI=1"}, Cassette{Mode: CassettePlay, InCI: true}},
	} {
		loaded, err := loadText("clusters: { stripe: { cassette: { file: a.har, mode: "+c.mode+" } } }", c.env...)
		got := valid(t, loaded, err).Cluster("stripe")
		if got.Cassette.Mode != c.want.Mode || got.Cassette.InCI != c.want.InCI || !got.Cassette.Plays() || got.Check.Type != CheckOff {
			t.Errorf("%s %v: %+v, check %s", c.mode, c.env, got.Cassette, got.Check.Type)
		}
	}
}

func TestAFalseCIChangesNoMode(t *testing.T) {
	for env, mode := range map[string]string{"CI=": "auto", "CI=0": "auto", "CI=false": "auto", "CI=False": "auto", "CI=FALSE": "record"} {
		loaded, err := loadText("clusters: { stripe: { backends: [\"a:1\"], cassette: { file: a.har, mode: "+mode+" } } }", env)
		if got := valid(t, loaded, err).Cluster("stripe"); string(got.Cassette.Mode) != mode || got.Check.Type != CheckTCP {
			t.Errorf("%s %s: %+v", mode, env, got.Cassette)
		}
	}
}

func TestInCIOnlyAVariableCanSetTheModeRecord(t *testing.T) {
	const remedy = "OUTRIDER_CLUSTERS__MY_API__CASSETTE__MODE=record"
	text := func(mode string) string {
		return `clusters: { my-api: { backends: ["a:1"], cassette: { file: a.har, mode: "` + mode + `" } } }`
	}
	if _, err := loadText(text("record"), "CI=true"); err == nil || !strings.Contains(err.Error(), "clusters.my-api.cassette.mode: CI is set") || !strings.Contains(err.Error(), remedy) {
		t.Errorf("record in the file: %v", err)
	}
	for variable, mode := range map[string]string{
		remedy: "record", "MODE=record": "${MODE:-auto}", "OUTRIDER_CONFIG=" + text("record"): "auto",
		"OUTRIDER_CLUSTERS__MY_API__CASSETTE={ file: a.har, mode: record }": "auto",
	} {
		loaded, err := loadText(text(mode), "CI=true", variable)
		if got := valid(t, loaded, err).Cluster("my-api").Cassette.Mode; got != CassetteRecord {
			t.Errorf("%s: the mode is %s", variable, got)
		}
	}
}

func TestACassetteThatCannotWorkIsRefused(t *testing.T) {
	for text, says := range map[string]string{
		"a: { cassette: { file: a.har } }":                                                                               "a cluster needs a backend",
		"a: { backends: [\"a:1\"], cassette: { mode: play } }":                                                           "the file is missing; write cassette: { file: cassettes/a.har }",
		"a: { backends: [\"a:1\"], cassette: a.har }":                                                                    "write cassette: { file: cassettes/NAME.har }",
		"a: { backends: [\"a:1\"], cassette: { file: a.har, mode: replay } }":                                            `"replay" is not one of auto, play, record`,
		"a: { backends: [\"a:1\"], cassette: { file: a.har, match: [url] } }":                                            `"url" is not a part of a request`,
		"a: { backends: [\"a:1\"], cassette: { file: a.har, match: [\"header:a b\"] } }":                                 "a b",
		"a: { backends: [\"a:1\"], cassette: { file: a.har } }, b: { backends: [\"b:1\"], cassette: { file: ./a.har } }": "cluster a already uses this file",
	} {
		if _, err := loadText("clusters: { " + text + " }"); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s\n%v\nwant %q", text, err, says)
		}
	}
}

func TestIgnoreTakesNamesAndPathsWithAStar(t *testing.T) {
	for item, want := range map[string]bool{"at": true, "/a/*/b-*": true, "/orders": false, "orders/*": false, "/a/**": false, "/*?a": false, "": false} {
		if _, err := loadText(`clusters: { a: { cassette: { file: a.har, mode: play, ignore: ["` + item + `"] } } }`); (err == nil) != want {
			t.Errorf("%q: %v", item, err)
		}
	}
}

func TestOnlyRecordingNeedsTheSecretVariables(t *testing.T) {
	const text = `clusters: { a: { backends: ["a:1"], cassette: { file: a.har, redact_env: [KEY] } } }`
	for env, want := range map[string]bool{"KEY=long enough": true, "CI=true": true, "KEY=short": false, "OTHER=long enough": false} {
		if _, err := loadText(text, env); (err == nil) != want {
			t.Errorf("%s: %v", env, err)
		}
	}
}

func TestACassetteThatNoRequestCanReachIsRefused(t *testing.T) {
	const clusters = `clusters: { web: { backends: ["a:1"] }, pay: { backends: ["https://pay.example"], cassette: { file: a.har } } }` + "\n"
	for keys, reachable := range map[string]bool{
		"":                     false,
		"default_cluster: web": false,
		"app: { command: [pytest], address: '127.0.0.1:3000' }": false,
		"listen: [{ address: ':1', cluster: web }]":             false,
		"listen: [{ address: ':1', cluster: pay }]":             true,
		"default_cluster: pay":                                  true,
		"outbound: on":                                          true,
		"dev: true":                                             true,
		"admin: { overrides: true }":                            true,
		"script: { file: outrider.yaml }":                       true,
	} {
		_, err := loadText(clusters + keys)
		if (err == nil) != reachable || err != nil && !strings.Contains(err.Error(), "clusters.pay.cassette: no request can reach this cassette") {
			t.Errorf("%q: %v", keys, err)
		}
	}
}

func TestACassetteReplacesTheLongSecretsOfTheScriptAndPlaysWithShortOnes(t *testing.T) {
	const text = `script: { file: route.js, secrets: [LONG, SHORT] }
clusters: { one: { backends: ["a:1"], cassette: { file: a.har } }, two: { cassette: { file: b.har, mode: play } } }`
	for ci, want := range map[string]string{"CI=0": "[LONG]", "CI=1": "[LONG SHORT]"} {
		d := disk{files: fstest.MapFS{"outrider.yaml": {Data: []byte(text)}, "route.js": {}}}
		loaded, err := Load(Source{Env: []string{ci, "LONG=made-up-and-16-b", "SHORT=made-up-15-byte"}, Files: d.access()})
		for _, c := range valid(t, loaded, err).Clusters {
			if got := fmt.Sprint(slices.Sorted(maps.Keys(c.Cassette.Variables))); got != want {
				t.Errorf("%s: cluster %s has the variables %s, want %s", ci, c.Name, got, want)
			}
		}
	}
}

func TestOfAnAddressOfTheRecordedAPIOnlyThePathIsSecret(t *testing.T) {
	const text = `clusters: { one: { backends: ["https://api.shop.example"], cassette: { file: a.har, redact_env: [URL] } } }`
	for value, want := range map[string]string{
		"https://api.shop.example/hook/made-up": "hook/made-up", "https://api.shop.example:443/v1/": "", "api.shop.example": "",
		"https://other.example/hook": "https://other.example/hook", "https://a:b@api.shop.example/": "https://a:b@api.shop.example/",
	} {
		loaded, err := loadText(text, "URL="+value)
		if got := valid(t, loaded, err).Cluster("one").Cassette.Variables["URL"]; got != want {
			t.Errorf("%s: the secret is %q, want %q", value, got, want)
		}
	}
}

func TestCallsThatCannotUseACassetteAreNoted(t *testing.T) {
	const recorded = `{ backends: ["https://pay.example"], cassette: { file: %s.har }%s }`
	pay := fmt.Sprintf(recorded, "pay", "")
	for clusters, want := range map[string]string{
		"pay: " + pay: "",
		"pay: " + fmt.Sprintf(recorded, "pay", ", intercept: false"):                                                            "HTTPS calls cannot use the cassette",
		"pay: " + pay + ", next: " + fmt.Sprintf(recorded, "next", ""):                                                          "a call to pay.example:443 cannot use a cassette, because clusters pay and next",
		`pay: { backends: ["unix:/a"], cassette: { file: a.har } }, next: { backends: ["unix:/a"], cassette: { file: b.har } }`: "",
		"pay: " + pay + `, live: { backends: ["https://pay.example"] }`:                                                         "",
	} {
		c, err := loadText("outbound: on\ndefault_cluster: pay\nclusters: { " + clusters + " }")
		if notes := strings.Join(valid(t, c, err).Notes, "\n"); !strings.Contains(notes, want) || want == "" && notes != "" {
			t.Errorf("%s: %q", clusters, notes)
		}
	}
}
