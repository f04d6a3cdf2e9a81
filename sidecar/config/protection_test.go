package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// harmlessWhenEmpty says why a key that accepts an empty variable needs no protection.
func harmlessWhenEmpty() map[string]string {
	const (
		refused  = "a rule for the combination of keys refuses it"
		closed   = "the listener is off"
		stricter = "less is allowed"
		routing  = "it changes where requests go, not who may send them"
	)
	return map[string]string{
		"app":                             routing,
		"app.address":                     routing,
		"app.command":                     "the sidecar starts no app",
		"app.ready":                       "the app still has to accept connections and pass its health check",
		"app.checks":                      "these paths are then requests like any other",
		"listen[].tls.certificates":       refused,
		"listen[].tls.acme.names":         refused,
		"listen[].tls.acme.email":         "certificates are renewed without it",
		"listen[].capture":                closed,
		"service.calls":                   stricter,
		"outbound.allow":                  "only the clusters may be called",
		"state_dir":                       "the keys that need it refuse that, and a start without a working script fails",
		"script.env":                      "a script that reads a hidden variable gets a warning",
		"script.shadow.file":              "a shadow decides nothing",
		"script.allow.imports":            stricter,
		"clusters.<name>.backends":        "a cluster that needs backends refuses it",
		"clusters.<name>.links":           stricter,
		"clusters.<name>.php.run":         "only the fallback or index.php runs",
		"clusters.<name>.sticky.header":   routing,
		"clusters.<name>.sticky.cookie":   routing,
		"clusters.<name>.check.send":      "the response still has to contain the expected text",
		"clusters.<name>.check.service":   "the server as a whole still has to be healthy",
		"clusters.<name>.retry_on":        "fewer requests are repeated",
		"clusters.<name>.cassette.match":  "it changes which recording answers, not what is recorded",
		"clusters.<name>.cassette.ignore": "more is compared",
		"gossip.advertise":                "the address is detected",
		"gossip.join":                     "no peer is contacted",
		"gossip.secret_file":              "gossip without a key is refused, except on loopback or with insecure",
		"gossip.scope":                    "it changes which health claims apply, not who may join",
		"status.listen":                   closed,
		"admin.listen":                    closed,
		"admin.token_file":                "the sidecar generates a token",
		"admin.hosts":                     stricter,
	}
}

// harmlessWithoutHost is like harmlessWhenEmpty for an address whose host is an empty variable.
func harmlessWithoutHost() map[string]string {
	const local = "the host is localhost"
	return map[string]string{"app": local, "app.address": local}
}

func TestEveryKeyReportsAnEmptyVariableOrHasAReason(t *testing.T) {
	whole, host := harmlessWhenEmpty(), harmlessWithoutHost()
	try := func(path, value string, reasons map[string]string) {
		switch reported := reportsValue(path, value); {
		case !reported && reasons[path] == "":
			t.Errorf("%s accepts %s in silence if X is empty; give the key a protection, or add the reason why it needs none", path, value)
		case reported && reasons[path] != "":
			t.Errorf("%s reports %s; remove its reason", path, value)
		}
		delete(reasons, path)
	}
	walk(root(new(Config)), "", func(path string, k key) {
		try(path, "${X}", whole)
		if kind := describe(k.value); strings.Contains(kind, "address") || strings.Contains(kind, "port") {
			try(path, "${X}:8080", host)
		}
	})
	if len(whole)+len(host) > 0 {
		t.Errorf("these reasons belong to no key: %v %v", whole, host)
	}
}

// reportsValue reports whether a value with the empty variable X causes a fault or a warning for its key. It leaves
// out the rules for combinations of keys, which would report that the file has no other key.
func reportsValue(path, value string) bool {
	text := fmt.Sprintf("%q", value)
	path = strings.ReplaceAll(path, "<name>", "one")
	for _, segment := range slices.Backward(strings.Split(path, ".")) {
		name, isList := strings.CutSuffix(segment, "[]")
		if isList {
			text = "[" + text + "]"
		}
		text = fmt.Sprintf("{ %s: %s }", name, text)
	}
	w := collect(Source{Env: []string{"OUTRIDER_CONFIG=" + text, "X="}})
	root(new(Config)).read(w.r, "", w.root)
	path = strings.ReplaceAll(path, "[]", "[0]")
	return len(w.r.warnings) > 0 || slices.ContainsFunc(w.r.faults.list, func(f Fault) bool { return strings.HasPrefix(f.Path, path) })
}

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

// projectWith returns the files of a project with a configuration and a script.
func projectWith(yaml string) Files {
	return disk{files: fstest.MapFS{"outrider.yaml": {Data: []byte(yaml)}, "guard.js": {}}}.access()
}

func TestEmptyValueEndsNoProtectionInSilence(t *testing.T) {
	const (
		anyApp   = "tokens for any app of the issuer are valid; set it, or write [] if that is intended"
		noScript = "so no script checks or routes the requests; "
		optional = "set it, or write ${X:-} if that is intended"
		anyHost  = "X is empty, so the listener accepts connections on all addresses; " + optional
	)
	audience := func(value string) string {
		return `tokens: { user: { issuer: "https://id.example", audience: ` + value + " } }"
	}
	for name, row := range map[string]struct {
		yaml, env string
		want      report
	}{
		"audience from a variable":     {audience(`"${X}"`), "", report{fault: "tokens.user.audience: X is empty, which would mean that " + anyApp}},
		"audience as empty text":       {audience(`""`), "", report{fault: "the value is empty, which would mean that " + anyApp}},
		"audience as a space":          {audience(`" "`), "", report{fault: anyApp}},
		"audience replaced":            {audience("shop"), "OUTRIDER_TOKENS__USER__AUDIENCE=", report{fault: anyApp}},
		"audience beside its default":  {audience(`"${Y:-shop}"`), "Y= ", report{fault: anyApp}},
		"audience with an empty item":  {audience(`["${X}"]`), "", report{fault: "empty; write a value"}},
		"audience without a value":     {audience(""), "", report{fault: "the value is empty, which would mean that " + anyApp}},
		"optional audience":            {audience(`"${X:-}"`), "", report{warning: "X is empty, so " + anyApp}},
		"audience from a default":      {audience(`"${X:-shop}"`), "", report{}},
		"any audience":                 {audience("[]"), "", report{}},
		"any audience from a variable": {audience("shop"), "OUTRIDER_TOKENS__USER__AUDIENCE=[]", report{}},

		"script from a variable":       {`script: { file: "${X}" }`, "", report{warning: "outrider.yaml:1:17: script.file: X is empty, " + noScript + optional}},
		"one of two variables missing": {`script: { file: "${Y:-}${X}" }`, "", report{warning: noScript + optional}},
		"optional script":              {`script: { file: "${X:-}" }`, "", report{}},
		"no script":                    {`script: { file: "" }`, "", report{}},
		"script replaced": {"script: { file: guard.js }", "OUTRIDER_SCRIPT=", report{
			warning: "OUTRIDER_SCRIPT: script.file: the variable is empty and replaces the value from outrider.yaml:1:17, " + noScript + "unset it, or remove that value if that is intended"}},
		"two empty variables for the script": {`script: { file: "${X}" }`, "OUTRIDER_SCRIPT=", report{warning: "if that is intended"}},
		"nothing to replace":                 {"", "OUTRIDER_SCRIPT=", report{}},
		"an empty text to replace":           {`script: { file: "" }`, "OUTRIDER_SCRIPT=", report{}},

		"list replaced":            {"trusted_proxies: [private]", "OUTRIDER_TRUSTED_PROXIES= ", report{warning: "unset it, or set it to [] if that is intended"}},
		"list cleared":             {"trusted_proxies: [private]", "OUTRIDER_TRUSTED_PROXIES=[]", report{}},
		"an empty list to replace": {"trusted_proxies: []", "OUTRIDER_TRUSTED_PROXIES=", report{}},
		"tests as empty text":      {`script: { file: guard.js, tests: "" }`, "", report{warning: "the value is empty, so no failed test stops the start; set it, or remove the key"}},
		"no tests":                 {"script: { file: guard.js, tests: [] }", "", report{}},
		"listener turned off":      {`admin: { listen: "127.0.0.1:7000" }`, "OUTRIDER_ADMIN__LISTEN=", report{}},

		"host":                {`listen: "${X}:8080"`, "", report{warning: "listen: " + anyHost}},
		"host in brackets":    {`listen: [{ address: "[${X}]:8080" }]`, "", report{warning: "listen[0].address: " + anyHost}},
		"optional host":       {`listen: "${X:-}:8080"`, "", report{}},
		"part of the host":    {`listen: "${X}localhost:8080"`, "", report{}},
		"part of the port":    {`listen: ":8080${X}"`, "", report{}},
		"listener as a dash":  {"listen:\n  - { name: in, address: \":8080\" }\n  -\n", "", report{fault: `listen[1]: the address is missing; write { address: ":6188" }`}},
		"tls without any key": {"listen:\n  - address: \":8080\"\n    tls:\n", "", report{fault: "accept_terms: true }"}},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := Load(Source{Env: []string{"X=", row.env}, Files: projectWith(row.yaml + "\n" + clusterOne(""))})
			row.want.check(t, c, err)
		})
	}
}

func TestOnlyTheLastPartOfAFolderNeedsAValue(t *testing.T) {
	dir := t.TempDir()
	for folder, warns := range map[string]bool{
		dir + "/${X}": true, dir + "/${X}/": true, dir + "/${X}${X:-}": true,
		dir + "/${X:-}": false, dir + "${X}": false, dir + "${X}/": false, "${X}" + dir + "/": false,
	} {
		for _, keys := range []string{fmt.Sprintf("folder: %q", folder), fmt.Sprintf("folder: %q, links: [%q]", dir, folder)} {
			t.Run(strings.ReplaceAll(keys, dir, "DIR"), func(t *testing.T) {
				var want report
				if warns {
					want.warning = "; set it, or write ${X:-} if that is intended"
				}
				c, err := loadText("clusters: { site: { "+keys+" } }", "X=")
				want.check(t, c, err)
			})
		}
	}
}

func TestEmptyFlagWarnsUnlessItsKeyHasAValue(t *testing.T) {
	script, listen := Flag{Name: "--script", Key: "script.file"}, Flag{Name: "--listen", Key: "listen"}
	for name, row := range map[string]struct {
		yaml string
		flag Flag
		want report
	}{
		"script":              {"", script, report{warning: "--script: script.file: the flag is empty, so no script checks or routes the requests; give it a value, or leave it out"}},
		"script in the file":  {"script: { file: guard.js }", script, report{}},
		"listen":              {"", listen, report{warning: "all addresses; give it a value, or leave it out"}},
		"listen in the file":  {`listen: [{ address: "127.0.0.1:80" }]`, listen, report{}},
		"no protection":       {"", Flag{Name: "--log-level", Key: "log.level"}, report{}},
		"-c, and a file here": {"", Flag{Name: "-c"}, report{}},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := Load(Source{EmptyFlags: []Flag{row.flag}, Files: projectWith(row.yaml + "\n" + clusterOne(""))})
			row.want.check(t, c, err)
		})
	}
}
