package config

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestSettingsListEffectiveValuesAndTheirSource(t *testing.T) {
	c, err := loadText("clusters:\n  one:\n    backends: [\"a:1\"]\n    check: { interval: 2s }\n")
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]Setting{}
	for _, s := range c.Settings() {
		got[s.Key] = s
	}
	for _, want := range []Setting{
		{"clusters.one.backends[0]", "a:1", "outrider.yaml:3:16"},
		{"clusters.one.check.interval", "2s", "outrider.yaml:4:14"},
		{"clusters.one.check.timeout", "1s", ""},
		{"admin.listen", "127.0.0.1:6189", ""},
	} {
		if got[want.Key] != want {
			t.Errorf("%+v, want %+v", got[want.Key], want)
		}
	}
}

func TestSettingsHideWhatMayBeASecret(t *testing.T) {
	const secret = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0MTI="
	c, err := Load(Source{Hostname: "h", Env: []string{
		secretVariable + "=" + secret, "PASSWORD=hunter2-hunter2",
		"OUTRIDER_CONFIG=clusters:\n  one: { backends: [\"a:1\"], check: { type: http, path: \"/up?key=${PASSWORD}\", headers: { Authorization: \"Basic ${PASSWORD}\" } } }\n" +
			"  two: { backends: [\"a:1\"], check: { type: tcp, send: \"AUTH ${PASSWORD}\" } }\ngossip: { listen: \"127.0.0.1:0\" }\n",
	}})
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, s := range c.Settings() {
		if strings.Contains(s.Value+s.Place, "hunter2") || strings.Contains(s.Value+s.Place, secret) {
			t.Errorf("%+v shows a secret", s)
		}
		if s.Key == "clusters.one.check.headers.Authorization" || s.Key == "clusters.two.check.send" || s.Key == "gossip.secret" {
			found++
		}
	}
	if found != 3 {
		t.Errorf("%d of 3 secrets are listed at all", found)
	}
}

func TestPlacesReturnTheSourceOfEachKey(t *testing.T) {
	const file = "clusters:\n  one:\n    backends: [\"a:1\", \"b:1\"]\n    timeouts: { upstream_idle: 9s }\n"
	d := disk{files: fstest.MapFS{"outrider.yaml": {Data: []byte(file)}}}
	_, places, err := LoadPlaces(Source{
		Files: d.access(), Env: []string{"OUTRIDER_APP=127.0.0.1:80"}, Flags: []Flag{{Name: "--listen", Key: "listen", Value: ":1"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{
		"clusters.one.timeouts.upstream_idle": "outrider.yaml:4:17",
		"clusters.one.backends[1]":            "outrider.yaml:3:23",
		"clusters.one.check.type":             "outrider.yaml:2:3",
		"app":                                 "OUTRIDER_APP",
		"listen":                              "--listen",
		"status.listen":                       "outrider.yaml:1:1",
	} {
		if got := places.Of(key); got != want {
			t.Errorf("%s: %q, want %q", key, got, want)
		}
	}
	if got := (Places{}).Of("app"); got != "" {
		t.Errorf("nothing was loaded, and yet it was written at %q", got)
	}
}
