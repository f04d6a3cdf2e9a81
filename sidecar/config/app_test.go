package config

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

func TestAppWithACommandHasItsOwnDefaults(t *testing.T) {
	c, err := loadText("app: { command: [node, app.js, 80] }\n")
	if err != nil {
		t.Fatal(err)
	}
	p := c.Process
	if p == nil || !slices.Equal(p.Command, []string{"node", "app.js", "80"}) || p.Start != time.Minute || p.Restart != RestartNever || p.Idle != 0 {
		t.Fatalf("%+v", p)
	}
	if c.App != "localhost:3000" || c.DefaultCluster != "app" || c.Cluster("app").OnAllDown.Hold() != 10*time.Second {
		t.Errorf("address %s, default cluster %s, on_all_down %s", c.App, c.DefaultCluster, c.Cluster("app").OnAllDown)
	}
	if total := c.Shutdown.Drain + c.Shutdown.Grace; total >= 10*time.Second {
		t.Errorf("a stop can take %v, and `docker stop` kills after 10 s", total)
	}
}

func TestTheCommandLineAddsTheCommandToTheApp(t *testing.T) {
	for text, address := range map[string]string{
		"":                                 "localhost:3000",
		"app: 127.0.0.1:8080\n":            "127.0.0.1:8080",
		"app: { address: ':9', idle: 5m }": "localhost:9",
		"app: { command: [replaced] }":     "localhost:3000",
	} {
		d := disk{}
		c, err := Load(Source{Env: []string{"OUTRIDER_CONFIG=" + text + "\ndev: true\n"}, Files: d.access(), Command: []string{"./server", "-v"}})
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		if c.App != address || c.Process == nil || !slices.Equal(c.Process.Command, []string{"./server", "-v"}) {
			t.Errorf("%q: address %s, process %+v", text, c.App, c.Process)
		}
	}
}

func TestTheCommandLineIsComparedWithTheConfiguredCommand(t *testing.T) {
	const variable = "OUTRIDER_APP__COMMAND="
	for _, row := range []struct {
		file, env, given string
		other, replaces  bool
	}{
		{"app: { command: [serve] }", "", "", false, false},
		{"", variable + "serve", "", false, false},
		{"", "", "migrate", true, false},
		{"app: ':9'", "", "migrate", true, false},
		{"app: { command: [serve] }", "", "migrate", true, false},
		{"app: { command: ['${APP}'] }", "APP=serve", "migrate", true, false},
		{"app: { command: [serve, 80, '--port=${PORT}'] }", "", "serve 80 --port=$PORT", false, false},
		{"", "OUTRIDER_APP={ command: [serve] }", "migrate", true, false},
		{"", variable + "[]", "migrate", true, false},
		{"", variable + "node, app.js", "node app.js", false, false},
		{"", variable + `["serve", "a,b", "$$", "${PORT}"]`, "serve a,b $$ $PORT", false, false},
		{"", variable + "sh serve.sh", "sh serve.sh", false, false},
		{"", variable + `serve  --hosts a,b "--port=${PORT}" 'x&y'`, "serve --hosts a,b --port=$PORT x&y", false, false},
		{"", variable + "sh serve.sh", "sh migrate.sh", true, true},
		{"", variable + "sh 'serve.sh", "sh", true, true},
		{"", variable + "node,app.js", "node migrate.js", true, true},
		{"", variable + "[shop]", "shop migrate", true, true},
		{"app: { command: [migrate] }", variable + "serve", "migrate", true, true},
	} {
		d := disk{}
		c, err := Load(Source{Env: []string{"OUTRIDER_CONFIG=" + row.file + "\ndev: true\n", row.env}, Files: d.access(), Command: strings.Fields(row.given)})
		if err != nil {
			t.Fatalf("%+v: %v", row, err)
		}
		if c.HasOtherCommand() != row.other || c.ReplacesCommandVariable() != row.replaces {
			t.Errorf("%+v: other %t, replaces %t", row, c.HasOtherCommand(), c.ReplacesCommandVariable())
		}
	}
}

func TestSpacesInTheCommandVariableSeparateNoWords(t *testing.T) {
	d := disk{}
	c, err := Load(Source{Env: []string{"OUTRIDER_CONFIG=dev: true", "OUTRIDER_APP__COMMAND=/my apps/serve,a b"}, Files: d.access()})
	if err != nil || strings.Join(c.Process.Command, "|") != "/my apps/serve|a b" {
		t.Errorf("%+v, %v", c, err)
	}
}

// A reload refuses any change of Process.
func TestACommandThatTheCommandLineReplacesDoesNotAffectTheProcess(t *testing.T) {
	load := func(command string) *Process {
		d := disk{}
		c, err := Load(Source{Env: []string{"OUTRIDER_CONFIG=app: { command: [" + command + "] }"}, Files: d.access(), Command: []string{"serve"}})
		if err != nil {
			t.Fatal(err)
		}
		return c.Process
	}
	if before, after := load("serve"), load("other"); !reflect.DeepEqual(before, after) {
		t.Errorf("%+v became %+v", before, after)
	}
}

// Each source can set one part of the app, in any order.
func TestTheAddressOfTheAppAndItsSettingsComeTogether(t *testing.T) {
	const command = "OUTRIDER_APP__COMMAND=[node]"
	for _, row := range []struct {
		text  string
		env   []string
		flags []Flag
	}{
		{"", []string{"OUTRIDER_APP=:9", "OUTRIDER_APP__IDLE=5m", command}, nil},
		{"app: ':9'\n", []string{"OUTRIDER_APP__IDLE=5m", command}, nil},
		{"app: { idle: 5m, address: ':1' }\n", []string{"OUTRIDER_APP=:9", command}, nil},
		{"app: { idle: 5m }\n", []string{command}, []Flag{{Name: "--app", Key: "app", Value: ":9"}}},
	} {
		d := disk{files: fstest.MapFS{"outrider.yaml": {Data: []byte(row.text + "dev: true\n")}}}
		c, err := Load(Source{Env: row.env, Flags: row.flags, Files: d.access()})
		if err != nil {
			t.Errorf("%+v: %v", row, err)
			continue
		}
		if c.App != "localhost:9" || c.Process == nil || c.Process.Idle != 5*time.Minute {
			t.Errorf("%+v: %s %+v", row, c.App, c.Process)
		}
	}
}

// The command may be an argument of `run`, which `validate` does not know.
func TestSettingsWithoutACommandAreNoted(t *testing.T) {
	c, err := loadText("app: { idle: 5m }\n")
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Notes) != 1 || !strings.Contains(c.Notes[0], "app.idle: no effect without a command") || c.App != "localhost:3000" || c.Process != nil {
		t.Errorf("%q %s %+v", c.Notes, c.App, c.Process)
	}
}

// Cloud Run, Heroku and others send requests to PORT.
func TestTheSidecarAlsoListensOnThePortOfThePlatform(t *testing.T) {
	for _, row := range []struct {
		text, port string
		want       []string
	}{
		{"app: { command: [node] }", "8080", []string{":6188", ":8080"}},
		{"app: { command: [node] }", "6188", []string{":6188"}},
		{"app: { command: [node], address: ':8080' }", "8080", []string{":6188"}},
		{"{ app: { command: [node] }, listen: ':7000' }", "8080", []string{":7000"}},
		{"app: localhost:3000", "8080", []string{":6188"}},
	} {
		c, err := loadText(row.text, "PORT="+row.port)
		if err != nil {
			t.Errorf("%s: %v", row.text, err)
			continue
		}
		var got []string
		for _, l := range c.Listen {
			got = append(got, l.Address)
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s with PORT=%s listens on %v, want %v", row.text, row.port, got, row.want)
		}
	}
}

func TestAWrongAddressOfTheAppIsTheOnlyError(t *testing.T) {
	for written, want := range map[string]string{
		"3000":                  `--app: app: "3000" has no host; write "localhost:3000"`,
		"http://localhost:3000": `--app: app: "http://localhost:3000" is a URL; write host:port, such as "localhost:3000"`,
	} {
		_, err := Load(Source{Flags: []Flag{{Name: "--app", Key: "app", Value: written}}})
		if err == nil || err.Error() != want {
			t.Errorf("%s: %v", written, err)
		}
	}
}

func TestBarePortMeansLocalhost(t *testing.T) {
	c, err := Load(Source{Flags: []Flag{{Name: "--app", Key: "app", Value: ":3000"}}})
	if err != nil || c.App != "localhost:3000" {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestPORTInTheCommandIsThePortOfTheApp(t *testing.T) {
	for word, want := range map[string]string{
		"${PORT}": "3001", "${PORT:-80}": "3001", "-p ${PORT} -v": "-p 3001 -v", "$PORT": "3001", "--bind=:$PORT": "--bind=:3001",
		"$PORTAL": "$PORTAL", "envsubst $PORT": "envsubst $PORT", "echo $${PORT}": "echo ${PORT}",
	} {
		c, err := loadText(`{ listen: ":${PORT}", app: { command: [x, "`+word+`"] } }`, "PORT=3000")
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Process.Command[1]; got != want || c.Listen[0].Address != ":3000" || len(c.Warnings) > 0 {
			t.Errorf("%q became %q, want %q; listener %s, warnings %q", word, got, want, c.Listen[0].Address, c.Warnings)
		}
	}
}

func TestAPORTThatCannotWorkCausesAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"{ app: { command: [x] }, listen: ':7000' }": "PORT=8080 is not used",
		"app: { command: [x, --port=8080] }":         "write '$PORT' in single quotes",
	} {
		c, err := loadText(text, "PORT=8080")
		if err != nil {
			t.Fatal(err)
		}
		if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], want) {
			t.Errorf("%s: %q", text, c.Warnings)
		}
	}
}

// loadWith loads a configuration on a host with the address 192.0.2.7.
func loadWith(text string, env ...string) (*Config, error) {
	d := disk{}
	return Load(Source{
		Env: append(env, "OUTRIDER_CONFIG="+text+"\ndev: true\n"), Files: d.access(),
		HostAddress: func() netip.Addr { return netip.MustParseAddr("192.0.2.7") },
	})
}

func TestAnAppOnAllAddressesIsReachedThroughTheNetworkAndKeepsPORT(t *testing.T) {
	c, err := loadWith(`app: { address: "*:8000", command: [serve] }`, "PORT=3000")
	if err != nil {
		t.Fatal(err)
	}
	if c.App != "192.0.2.7:8000" || len(c.Listen) != 1 || !c.AppKeepsPORT() {
		t.Errorf("app %s, listeners %v", c.App, c.Listen)
	}
	if c, err = loadText(`app: "*:8000"`); err != nil || c.App != "localhost:8000" {
		t.Errorf("without a network: %+v, %v", c, err)
	}
}

func TestNoCallHasTheAddressOfAnAppOnAllAddresses(t *testing.T) {
	_, err := loadWith("app: '*:8000'\nservice: { name: a, calls: { b: '127.255.255.254:8000' } }")
	if err == nil || !strings.Contains(err.Error(), "reaches the app at 127.255.255.254") {
		t.Errorf("got %v", err)
	}
}

func TestAWorkerHasNoCluster(t *testing.T) {
	c, err := loadWith("app: { address: none, command: [work] }", "PORT=3000")
	if err != nil || c.App != "" || c.Process == nil || c.Cluster("app") != nil || !c.AppKeepsPORT() {
		t.Fatalf("%+v, %v", c, err)
	}
	for keys, want := range map[string]string{"command: [work], idle: 1m": "no request could wake", `command: [work, "${PORT}"]`: "app.address is none"} {
		if _, err := loadWith("outbound: on\napp: { address: none, " + keys + " }"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
}

func TestAnAppOnAllAddressesCanGetAChosenPort(t *testing.T) {
	c, err := loadWith("app: { address: '*:auto', command: [serve] }\nlisten: ':3000'", "PORT=3000")
	if err != nil {
		t.Fatal(err)
	}
	if c.App != "192.0.2.7:3001" || !c.AppOnAllAddresses() || c.AppKeepsPORT() {
		t.Errorf("app %s, on all addresses %t, keeps PORT %t", c.App, c.AppOnAllAddresses(), c.AppKeepsPORT())
	}
}

func TestAnAddressLeadsToTheAppInAnySpellingOfLocalhost(t *testing.T) {
	for app, addresses := range map[string]map[string]bool{
		":3000":          {"localhost:3000": true, "127.0.0.1:3000": true, "[::1]:3000": true, "127.0.0.1:3001": false, "127.0.0.2:3000": false, "shop:3000": false},
		"*:3000":         {"127.0.0.1:3000": true},
		"10.0.0.7:3000":  {"10.0.0.7:3000": true, "127.0.0.1:3000": false},
		"unix:/app.sock": {"unix:/app.sock": true, "unix:/other.sock": false},
	} {
		c, err := loadText("app: '" + app + "'")
		if err != nil {
			t.Fatal(err)
		}
		for address, want := range addresses {
			if c.IsAppAddress(address) != want {
				t.Errorf("app %s, backend %s: want %t", app, address, want)
			}
		}
	}
}

func TestAListenerServesWithoutTheAppIfARequestCanGoElsewhereOrWait(t *testing.T) {
	const script, other = "script: { file: route.js }\n", "clusters: { other: { backends: ['other:80'] } }\n"
	for text, want := range map[string]bool{
		script:         false,
		script + other: true,
		script + "clusters: { app: { on_all_down: 5s } }":                                              true,
		script + "clusters: { slow: { backends: ['127.0.0.1:3000'] } }":                                false,
		script + other + "listen: [{ address: ':6188', cluster: app }, { name: b, address: ':6187' }]": false,
		other + "default_cluster: app":                                                                 false,
		other + "default_cluster: other":                                                               true,
	} {
		d := disk{files: fstest.MapFS{"outrider.yaml": {Data: []byte("app: ':3000'\n" + text)}}}
		if strings.Contains(text, script) {
			d.files["route.js"] = new(fstest.MapFile)
		}
		c, err := Load(Source{Files: d.access()})
		if err != nil {
			t.Fatal(err)
		}
		if c.ServesWithoutApp(c.Listen[0]) != want {
			t.Errorf("%s\nwant %t", text, want)
		}
	}
}
