package bundle_test

import (
	"fmt"
	"strings"
	"testing"

	"outrider/integration/testkit/scripttest"
	"outrider/scripting/bundle"
)

const mib = 1 << 20

// numbered repeats a text, in which # stands for a counter.
func numbered(count int, text string) string {
	var all strings.Builder
	for i := range count {
		all.WriteString(strings.ReplaceAll(text, "#", fmt.Sprint(i)))
	}
	return all.String()
}

// buildWithin builds a script that has these imports, in a full container, where a job may take 4 MiB.
func buildWithin(t *testing.T, imports string, more ...[2]string) error {
	t.Helper()
	entry := files(t, append([][2]string{{"route.js", imports + "\nexport default () => t;"}}, more...)...)
	scripttest.LimitMemory(t, 64*mib, -64*mib)
	_, err := bundle.Build(entry, bundle.Options{})
	return err
}

func TestImportsThatExpandBeyondTheMemoryAreRefused(t *testing.T) {
	for name, file := range map[string][2]string{
		"keys":        {"t.json", "{" + numbered(5_000, `"/#": 1,`) + `"": 1}`},
		"exports":     {"t.js", numbered(5_000, "export const k# = 1\n")},
		"indentation": {"t.json", strings.Repeat("[", 200) + strings.Repeat("1,\n", 5_000) + "1" + strings.Repeat("]", 200)},
		"escapes":     {"t.json", `"` + strings.Repeat("é", 200_000) + `"`},
	} {
		t.Run(name, func(t *testing.T) {
			if err := buildWithin(t, "import * as t from './"+file[0]+"';", file); !strings.Contains(fmt.Sprint(err), "of 64 MiB are free") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestImportsThatStaySmallAreBuilt(t *testing.T) {
	const imported = "import t from './t.json';"
	table := "{" + numbered(5_000, `"/#": 1,`) + `"": 1}`
	for name, c := range map[string]struct{ imports, text string }{
		"required keys":   {"const t = require('./t');", table},
		"nested keys":     {imported, `{"a": ` + table + "}"},
		"rows":            {imported, "[" + numbered(3_000, `[#],`) + "[]]"},
		"indented rows":   {imported, "[" + numbered(5_000, "\n"+strings.Repeat(" ", 40)+"#,") + "1]"},
		"repeated import": {strings.Repeat("import './t.json';", 500) + imported, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			if err := buildWithin(t, c.imports, [2]string{"t.json", c.text}); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestImportsAreNotReadOnceTheMemoryIsUsedUp(t *testing.T) {
	var tables [][2]string
	for i := range 10 {
		tables = append(tables, [2]string{fmt.Sprint(i, ".json"), `"` + strings.Repeat("x", 400_000) + `"`})
	}
	err := buildWithin(t, numbered(len(tables), "import './#.json';"), tables...)
	if !strings.Contains(fmt.Sprint(err), "as far as they were read, is 800") {
		t.Errorf("got %v, want a refusal after two files", err)
	}
}

func TestImportsAreCountedBeforeTheyAreResolved(t *testing.T) {
	if err := buildWithin(t, numbered(1000, "import './#.json';")); !strings.Contains(fmt.Sprint(err), "of 64 MiB are free") {
		t.Errorf("got %v", err)
	}
}
