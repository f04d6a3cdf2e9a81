package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheTablesOfScriptsNeedBothLoads(t *testing.T) {
	var findings []finding
	for _, s := range scripts() {
		f := finding{stage: &bench{scenario: named(t, s.name)}}
		for i, c := range s.contenders {
			f.stage.entries = append(f.stage.entries, entry{contender: c})
			f.all = append(f.all, []measurement{{cpu: float64(100 + 10*i), millicores: float64(30 + 3*i)}})
		}
		findings = append(findings, f)
	}
	manual, readme := scriptTables(findings)
	if want := "| a loop over four prefixes | Outrider | 140 | 42 | 1.40 (1.40 to 1.40) | 140 | 1.40 (1.40 to 1.40) |\n"; !strings.Contains(manual, want) {
		t.Errorf("the manual lacks %s%s", want, manual)
	}
	if want := "| the default rule | Outrider | 110 | 33 | 110 |\n"; !strings.Contains(readme, want) || strings.Contains(readme, "loop") {
		t.Errorf("the README has\n%s", readme)
	}
	if manual, _ := scriptTables(findings[:1]); manual != "" {
		t.Errorf("with one load:\n%s", manual)
	}
}

func TestOnlyTheMarkedTableIsReplaced(t *testing.T) {
	file, other := filepath.Join(t.TempDir(), "page.md"), "kept\n"+endMark
	if err := os.WriteFile(file, []byte(other+beginMark+"old\n"+endMark+other), 0o600); err != nil {
		t.Fatal(err)
	}
	err := replaceTable(file, "new\n")
	if got, _ := os.ReadFile(file); err != nil || string(got) != other+beginMark+"new\n"+endMark+other {
		t.Errorf("%q, %v", got, err)
	}
}
