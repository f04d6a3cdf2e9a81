package main

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPhrasesAreFoundInCommentsOnly(t *testing.T) {
	for comment, want := range map[string]string{
		"// Limit is what a client may use.":          `"Limit is what"`,
		"// names are\n// who may connect":            `"names are who"`,
		"// It waits: that is how TCP works.":         `"is how"`,
		"// It can\n// not be read.":                  `"can not"`,
		"// Close can not only end, but also flush.":  "",
		"// Limit is the most that a client may use.": "",
		"// It returns what is left.":                 "",
		"const text = `// Limit is what it can not`":  "",
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "x.go", "package x\n"+comment+"\n", parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, group := range file.Comments {
			got += check(group)
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s\ngot %s, want %s", comment, got, want)
		}
	}
}

func TestAFindingNamesFileAndLine(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.go"), []byte("package a\n\n// A is how it works.\nvar A int\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	found, err := checkFolder(dir)
	if err != nil || len(found) != 1 || !strings.HasPrefix(found[0], filepath.Join(dir, "a.go")+":3:1: ") {
		t.Errorf("%q %v", found, err)
	}
}
