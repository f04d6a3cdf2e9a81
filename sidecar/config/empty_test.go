package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const appByVariable = "OUTRIDER_APP=127.0.0.1:3000"

// A report is the expected result of loading: the end of the only fault or the only warning, or neither.
type report struct{ fault, warning string }

func (want report) check(t *testing.T, c *Config, err error) {
	t.Helper()
	got, end := []string(nil), want.fault
	if end != "" {
		got = faultLines(t, err)
	} else {
		got, end = valid(t, c, err).Warnings, want.warning
	}
	if end == "" && len(got) > 0 || end != "" && (len(got) != 1 || !strings.HasSuffix(got[0], end)) {
		t.Errorf("got %q, want %+v", got, want)
	}
}

// projectWith returns the files of a project with a configuration and an empty file of each name.
func projectWith(yaml string, names ...string) Files {
	files := fstest.MapFS{"outrider.yaml": {Data: []byte(yaml)}}
	for _, name := range names {
		files[name] = &fstest.MapFile{}
	}
	return disk{files: files}.access()
}

func TestEmptyValueIsAFaultUnlessItIsMeant(t *testing.T) {
	const (
		anyApp    = "the value is empty, which would mean that tokens for any app of the issuer are valid; set it, or write [] if that is intended"
		emptyX    = "${X} is empty; set it, or write ${X:-} if that is intended"
		unsetIt   = "the variable is empty; give it a value, or unset it"
		clearList = "set the variable to []"
	)
	audience := func(value string) string {
		return `tokens: { user: { issuer: "https://id.example", audience: ` + value + " } }"
	}
	for name, row := range map[string]struct{ yaml, env, fault string }{
		"audience from a variable":     {audience(`"${X}"`), "", emptyX},
		"audience as empty text":       {audience(`""`), "", anyApp},
		"audience as a space":          {audience(`" "`), "", anyApp},
		"audience without a value":     {audience(""), "", anyApp},
		"optional audience":            {audience(`"${X:-}"`), "", anyApp},
		"audience replaced":            {audience("shop"), "OUTRIDER_TOKENS__USER__AUDIENCE=", clearList},
		"audience with an empty item":  {audience(`["${X:-}"]`), "", "empty; write a value"},
		"audience from a default":      {audience(`"${X:-shop}"`), "", ""},
		"any audience":                 {audience("[]"), "", ""},
		"any audience from a variable": {audience("shop"), "OUTRIDER_TOKENS__USER__AUDIENCE=[]", ""},

		"script from a variable":       {`script: { file: "${X}" }`, "", "outrider.yaml:1:17: " + emptyX},
		"white space":                  {`script: { file: "${X}" }`, "X= \n", emptyX},
		"one of two variables missing": {`script: { file: "${Y:-}${X}" }`, "", emptyX},
		"optional script":              {`script: { file: "${X:-}" }`, "", ""},
		"no script":                    {`script: { file: "" }`, "", ""},
		"nothing to replace":           {"script: { guard: true }", "OUTRIDER_SCRIPT=", "OUTRIDER_SCRIPT: script.file: " + unsetIt},
		"text replaced": {"script: { file: guard.js }", "OUTRIDER_SCRIPT=",
			unsetIt + `; to clear the value at outrider.yaml:1:17, remove it there, or write "${NAME:-}" there and set NAME where a value is needed`},

		"networks replaced": {"trusted_proxies: [private]", "OUTRIDER_TRUSTED_PROXIES= ", clearList},
		"networks cleared":  {"trusted_proxies: [private]", "OUTRIDER_TRUSTED_PROXIES=[]", ""},
		"tests replaced":    {"script: { file: guard.js, tests: guard.js }", "OUTRIDER_SCRIPT__TESTS=", clearList},
		"tests cleared":     {"script: { file: guard.js, tests: missing.yaml }", "OUTRIDER_SCRIPT__TESTS=[]", ""},
		"section replaced":  {"limits: { fields: 64 }", "OUTRIDER_LIMITS=", "set the variable to {}"},
		"section cleared":   {"limits: { fields: 64 }", "OUTRIDER_LIMITS={}", ""},
		"backends":          {"default_cluster: two", "OUTRIDER_CLUSTER_TWO=", "clusters.two.backends: " + unsetIt},
		"name of the file":  {"", "OUTRIDER_CONFIG=", "OUTRIDER_CONFIG: the variable is empty; give it a path, unset it, or set it to {} to use no file"},

		"misspelt variable":   {"", "OUTRIDER_SCRIPT_FILE=", "did you mean OUTRIDER_SCRIPT__FILE?"},
		"variable of Compose": {"", "OUTRIDER_IMAGE=", ""},
		"gossip key":          {"", "OUTRIDER_GOSSIP__SECRET=", ""},

		"host":                {`listen: "${X}:8080"`, "", emptyX},
		"host of the admin":   {`admin: { listen: "${X}:8080" }`, "", emptyX},
		"unset admin address": {`admin: { listen: "${Y}" }`, "", "set it, or write ${Y:-default}"},
		"optional host":       {`listen: "${X:-}:8080"`, "", ""},
		"part of a folder":    {`script: { allow: { imports: ["lib/${X}"] } }`, "", emptyX},
		"listener as a dash":  {"listen:\n  - { name: in, address: \":8080\" }\n  -\n", "", `listen[1]: the address is missing; write { address: ":6188" }`},
		"tls without any key": {"listen:\n  - address: \":8080\"\n    tls:\n", "", "accept_terms: true }"},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := Load(Source{Env: []string{"X=", row.env}, Files: projectWith(row.yaml+"\n"+clusterOne(""), "guard.js")})
			report{fault: row.fault}.check(t, c, err)
		})
	}
}

func TestEveryKeyRefusesItsEmptyVariable(t *testing.T) {
	walk(root(new(Config)), "", func(path string, k key) {
		if strings.Contains(path, "[]") || slices.Contains([]string{"admin", "admin.listen", "status", "status.listen", "gossip.secret"}, path) {
			return
		}
		name := variableFor(strings.Split(strings.ReplaceAll(path, "<name>", "one"), "."))
		_, err := loadText(clusterOne(""), name+"=")
		if got := faultLines(t, err); len(got) != 1 || !strings.HasPrefix(got[0], name) || !strings.Contains(got[0], "the variable is empty") {
			t.Errorf("%s=: got %q", name, got)
		}
		if isList := strings.Contains(describe(k.value), "list of"); isList != strings.HasSuffix(howToClear(k.value), "[]") && path != "listen" {
			t.Errorf("%s is a %s, and the advice is: %s", path, describe(k.value), howToClear(k.value))
		}
	})
}

func TestEmptyAddressTurnsAdminAndStatusOff(t *testing.T) {
	const file = "admin: { listen: %q }\nstatus: { listen: %[1]q }\n"
	for address, env := range map[string][]string{
		"":                nil,
		"${X}":            {"X="},
		"${ADMIN_PORT:-}": nil,
		"127.0.0.1:7000":  {"OUTRIDER_ADMIN__LISTEN=", "OUTRIDER_STATUS__LISTEN="},
	} {
		c, err := loadText(fmt.Sprintf(file, address), append(env, appByVariable)...)
		if c = valid(t, c, err); c.Admin.Listen != "" || c.Status.Listen != "" {
			t.Errorf("%q with %q: admin is at %q, status at %q", address, env, c.Admin.Listen, c.Status.Listen)
		}
	}
}

func TestEmptyFlagIsTheOnlyFault(t *testing.T) {
	for _, name := range []string{"-c", "--app"} {
		c, err := Load(Source{EmptyFlags: []string{name}, Files: disk{}.access()})
		report{fault: name + ": the flag is empty; give it a value, or leave it out"}.check(t, c, err)
	}
}

func TestEmptyFileIsTheOnlyFault(t *testing.T) {
	empty := report{fault: "outrider.yaml: the file is empty, or has only comments or empty sections; restore it, or write {} into it if only variables, flags and defaults are to apply"}
	for _, text := range []string{"", "\n  \n", "\ufeff", "# generated\n", "---\n", "null\n", "log:\n# x\nlimits:\n", "script:\n  rollback:\n"} {
		c, err := Load(Source{Files: projectWith(text, "route.js")})
		empty.check(t, c, err)
	}
	for _, text := range []string{"# on purpose\n{}\n", "log: {}\n", "log:\nvia: true\n", "outbound:\n"} {
		c, err := loadText(text, appByVariable)
		report{}.check(t, c, err)
	}
}

func TestBracesInTheVariableReplaceTheNullDevice(t *testing.T) {
	c, err := Load(Source{File: os.DevNull, Env: []string{appByVariable}})
	report{fault: "set OUTRIDER_CONFIG={} and leave out -c"}.check(t, c, err)

	c, err = loadText("via: true\n", appByVariable, "OUTRIDER_CONFIG={}")
	if c = valid(t, c, err); c.File != "" || c.Via {
		t.Errorf("the file %q was read", c.File)
	}
}

func TestCommandsFindTheSidecarDespiteEmptyInputs(t *testing.T) {
	src := Source{
		Env: []string{"OUTRIDER_CONFIG=", "OUTRIDER_SCRIPT=", "X="}, EmptyFlags: []string{"--app"},
		Files: projectWith("name: ${X}\nadmin: { listen: \"127.0.0.1:7000\" }\nstatus: { listen: \":7001\" }\n", "route.js"),
	}
	if got := FindAdmin(src); got.Listen != "127.0.0.1:7000" || got.Unclear {
		t.Errorf("admin: %+v", got)
	}
	if got, err := StatusListen(src); got != ":7001" || err != nil {
		t.Errorf("status: %q, %v", got, err)
	}
}

func TestLoadOutboundRefusesOnlyTheEmptyVariablesThatItNeeds(t *testing.T) {
	for name, refused := range map[string]bool{"OUTRIDER_SCRIPT": false, "OUTRIDER_OUTBOUND__LISTEN": true, "OUTRIDER_STATE_DIR": true, "OUTRIDER_CONFIG": true} {
		if _, err := LoadOutbound(Source{Env: []string{name + "="}, Files: projectWith("outbound: on\n")}); (err != nil) != refused {
			t.Errorf("%s=: got %v", name, err)
		}
	}
}

func TestScriptBesideTheFileMustBeNamedOrTurnedOff(t *testing.T) {
	unused := func(name string) string {
		return fmt.Sprintf(`%s is not used, because script.file is not set; write script: { file: %[1]s }, or script: { file: "" } if that is intended`, name)
	}
	for name, row := range map[string]struct {
		yaml, file, env string
		want            report
	}{
		"route.js":            {"{}", "route.js", "", report{fault: unused("route.js")}},
		"route.ts":            {"script: { timeout: 1s }", "route.ts", "", report{fault: unused("route.ts")}},
		"in scripts":          {"{}", "scripts/route.js", "", report{warning: unused("scripts/route.js")}},
		"without a file":      {"{}", "route.js", "OUTRIDER_CONFIG={}", report{warning: unused("route.js")}},
		"turned off":          {`script: { file: "" }`, "route.js", "", report{}},
		"optional":            {`script: { file: "${X:-}" }`, "route.js", "", report{}},
		"named by a variable": {"{}", "route.js", "OUTRIDER_SCRIPT=route.js", report{}},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := Load(Source{Env: []string{appByVariable, row.env}, Files: projectWith(row.yaml, row.file)})
			row.want.check(t, c, err)
		})
	}
}

func TestReloadRefusesAFileThatIsGone(t *testing.T) {
	with, without := &Config{File: "outrider.yaml"}, &Config{}
	if err := without.CheckGone(with); err == nil || !strings.HasPrefix(err.Error(), "outrider.yaml no longer exists") {
		t.Errorf("got %v", err)
	}
	for _, pair := range [][2]*Config{{with, with}, {without, with}, {without, without}} {
		if err := pair[1].CheckGone(pair[0]); err != nil {
			t.Errorf("from %q to %q: got %v", pair[0].File, pair[1].File, err)
		}
	}
}
