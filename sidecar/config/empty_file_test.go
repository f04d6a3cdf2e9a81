package config

import (
	"strings"
	"testing"
)

const appByVariable = "OUTRIDER_APP=127.0.0.1:3000"

func TestEmptyFileWarnsAtTheStart(t *testing.T) {
	empty := report{warning: "outrider.yaml is empty or has only comments, so only variables, flags and defaults apply; write {} into it if that is intended"}
	for text, want := range map[string]report{"": empty, "\n  \n": empty, "\ufeff": empty, "{}\n": {}, "# generated\n": empty} {
		c, err := loadText(text, appByVariable)
		want.check(t, c, err)
	}
	c, err := loadText("log:\n", appByVariable)
	report{warning: "outrider.yaml has only empty sections, so only variables, flags and defaults apply; replace them with {} if that is intended"}.check(t, c, err)
}

func TestEmptyNameOfTheFileWarnsOnlyAsAFlag(t *testing.T) {
	c, err := loadEnv(appByVariable, "OUTRIDER_CONFIG=")
	report{}.check(t, c, err)
	c, err = Load(Source{Env: []string{appByVariable}, EmptyFlags: []Flag{{Name: "-c"}}, Files: disk{}.access()})
	report{warning: "-c: the flag is empty, so only variables, flags and defaults apply; give it a value, or leave it out"}.check(t, c, err)
}

func TestReloadRefusesAFileThatHasLostAllSettings(t *testing.T) {
	const settings, gone = "via: true\n", "(no file)"
	load := func(text string) *Config {
		c, err := loadText(text, appByVariable)
		if text == gone {
			c, err = loadEnv(appByVariable)
		}
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	for _, row := range []struct{ before, after, want string }{
		{settings, "", "outrider.yaml no longer has any setting"},
		{settings, "# generated\n", "outrider.yaml no longer has any setting"},
		{settings, "---\n", "outrider.yaml no longer has any setting"},
		{settings, "null\n", "outrider.yaml no longer has any setting"},
		{settings, "log:\n", "outrider.yaml no longer has any setting"},
		{settings, "log:\n# x\nlimits:\n", "outrider.yaml no longer has any setting"},
		{settings, "script:\n  rollback:\n", "outrider.yaml no longer has any setting"},
		{settings, "log:\nvia: true\n", ""},
		{settings, "outbound:\n", ""},
		{settings, "log: {}\n", ""},
		{settings, gone, "outrider.yaml no longer exists"},
		{settings, "# on purpose\n{}\n", ""},
		{settings, "dev: true\n", ""},
		{"# later\n", "# much later\n", ""},
		{"{}", "", ""},
		{gone, gone, ""},
	} {
		err := load(row.after).CheckEmptied(load(row.before))
		if (err == nil) != (row.want == "") || err != nil && !strings.HasPrefix(err.Error(), row.want) {
			t.Errorf("from %q to %q: got %v, want %q", row.before, row.after, err, row.want)
		}
	}
}
