package scripting

import (
	"os"
	"slices"
	"strings"
	"testing"

	"outrider/scripting/internal/builtin"
	"outrider/scripts"
)

func TestDefaultScriptIsTheBuiltInRule(t *testing.T) {
	s := load(t, string(scripts.Default))
	for path, want := range map[string]string{"/one/x": "one", "/one": "two", "/": "two"} {
		if d := s.Route(get(path)); d.Cluster != want || d.Outcome != OK {
			t.Errorf("%s: %+v, want %s", path, d, want)
		}
	}
	if messages := s.messages(); messages != "" {
		t.Error(messages)
	}
	const rule = "function route(req) {\n  return req.path.startsWith('/one/') ? 'one' : 'two';\n}\n"
	if !strings.HasSuffix(string(scripts.Default), rule) {
		t.Errorf("default.js is\n%s", scripts.Default)
	}
}

// The list in the reference must match the one in the engine.
func TestTheReferenceListsUnavailableGlobals(t *testing.T) {
	reference, err := os.ReadFile("../docs/reference/scripts.md")
	if err != nil {
		t.Fatal(err)
	}
	unlisted := []string{"setImmediate", "clearTimeout", "clearInterval"} // siblings of listed ones
	for name := range builtin.Unavailable {
		if !strings.Contains(string(reference), "`"+name+"`") && !slices.Contains(unlisted, name) {
			t.Errorf("the reference does not list %s as unavailable", name)
		}
	}
}
