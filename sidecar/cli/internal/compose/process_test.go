package compose

import (
	"strings"
	"testing"

	"outrider/sidecar/config"
)

func TestTheCommandIsDeclaredOnlyIfTheOverrideHoldsAllOfIt(t *testing.T) {
	t.Parallel()
	wrapped, bare := Image{Entrypoint: []string{"entry.sh"}, Cmd: []string{"serve"}}, Image{Entrypoint: []string{"shop"}}
	for _, c := range []struct {
		image           Image
		keys, app, want string
	}{
		{wrapped, "", "", `["entry.sh", "serve"]`},
		{wrapped, "command: old ${FLAGS}", "node $PORT", `["entry.sh", "node", "$$PORT"]`},
		{wrapped, "entrypoint: own 'a $$b'", "", `["own", "a $$b"]`},
		{bare, "", "", `["shop"]`},
		{bare, "command: ${FLAGS:-}", "", ""},
		{wrapped, "command: [serve]", "", ""},
		{wrapped, "command: serve", "", ""},
		{wrapped, "entrypoint: [own, '${TOKEN}']", "", ""},
		{wrapped, "entrypoint: own $$$TOKEN", "", ""},
		{wrapped, "entrypoint: own a;b", "", ""},
		{wrapped, "environment: [OUTRIDER_APP__COMMAND=mine]", "", ""},
	} {
		result, err := Inside("compose.yaml", []byte(shop("    "+c.keys)), Target{"shop", 3000}, Options{Inspect: images(c.image), App: strings.Fields(c.app)})
		got := textOf(servicesOf(t, result, err).get("shop", "environment", commandVariable))
		if explained := strings.Contains(commentsOf(result), "change them together"); got != c.want || explained != (c.want != "") {
			t.Errorf("%q, -- %s: %s, want %s; comment: %t", c.keys, c.app, got, c.want, explained)
		}
	}
}

func TestTheCommandOfAWorkerIsNotDeclared(t *testing.T) {
	t.Parallel()
	o := Options{Inspect: images(Image{Cmd: []string{"serve"}})}
	result, err := Services("compose.yaml", []byte(shop("  mailer: { image: mailer }")), []Target{{"shop", 80}, {"mailer", 0}}, o)
	services := servicesOf(t, result, err)
	if services.get("shop", "environment", commandVariable) == nil || services.get("mailer", "environment", commandVariable) != nil {
		t.Error(string(result.Text))
	}
}

func TestTheSidecarRecognizesTheDeclaredCommand(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"", " a, b ", "$PORT", "${HOME} $$", `"a" 'b' \n \`, "a\n\tb\r\n", "[x]: {y} # z", "010", "null", "é😀\u00a0\u2028\x1b", "<a> && *b"} {
		app := []string{"serve", word}
		result, err := Inside("compose.yaml", []byte(shop("")), Target{"shop", 3000}, Options{Inspect: images(Image{}), App: app})
		value := Variables{}.resolve(servicesOf(t, result, err).get("shop", "environment", commandVariable))
		c, err := config.Load(config.Source{Env: []string{"OUTRIDER_CONFIG=dev: true", commandVariable + "=" + value}, Command: app})
		if err != nil || c.HasOtherCommand() {
			t.Errorf("%q is not recognized in %s: %v", word, value, err)
		}
	}
}

func TestAHookThatInheritsTheSidecarsEntrypointIsNamed(t *testing.T) {
	t.Parallel()
	for hooks, want := range map[string]int{
		"":                                0,
		"{ image: tool, entrypoint: [] }": 0,
		"{ command: [migrate] }":          1,
		"{ entrypoint: [a] }, { image: b }, { image: c }": 1,
	} {
		_, result := attachServices(t, shopWith("pre_start: ["+hooks+"]"), Options{}, Target{"shop", 80})
		if got := strings.Count(sprint(result.Notes), "pre_start"); got != want {
			t.Errorf("%s: %q", hooks, result.Notes)
		}
	}
}

func TestInitSaysHowToDeclareACommandOfTheProject(t *testing.T) {
	t.Parallel()
	const advice = "can repeat a migration"
	for _, c := range []struct {
		keys, app        string
		written, printed bool
	}{
		{"command: own", "restart: never", true, false},
		{"command: own", "restart: always", true, true},
		{"command: own ${FLAGS}", "idle: 5m", true, true},
		{"", "idle: 5m", false, false},
		{"command: own\n    environment: [OUTRIDER_APP__COMMAND=own]", "idle: 5m", false, false},
	} {
		earlier := Earlier{Configs: map[string]EarlierConfig{"shop": {Text: []byte("app: { " + c.app + " }"), Stays: true}}}
		result, err := Inside("compose.yaml", []byte(shop("    "+c.keys)), Target{"shop", 3000}, Options{Inspect: images(Image{Cmd: []string{"serve"}}), Earlier: earlier})
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(commentsOf(result), advice) != c.written || strings.Contains(sprint(result.Notes), advice) != c.printed {
			t.Errorf("%+v: %q\n%s", c, result.Notes, result.Text)
		}
	}
}
