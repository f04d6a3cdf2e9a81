package cases_test

import (
	"os"
	"path/filepath"
	"testing"

	"outrider/scripting/cases"
)

func TestAFileForAnotherRunnerIsRecognizedByItsImports(t *testing.T) {
	for code, want := range map[string]string{
		"import test from 'node:test'; import route from './route.js';": "node:test",
		"import {\n  test,\n} from 'vitest';":                           "vitest",
		"import { test } from 'bun:test';":                              "bun:test",
		"const fs = require('fs');":                                     "fs",
		"import './setup.js';":                                          "node:vm",
		"import route from './route';":                                  "./route",
		"const route = await import('./route.js');":                     "./route.js",
		"// import test from 'node:test';\ntest('x', () => {});":        "",
		"import table from './route.json';":                             "",
		"import { x } from './misspelt.js';":                            "",
		"import { x } from 'lodash';":                                   "",
		"test('x', () => {":                                             "",
	} {
		dir := filepath.Dir(write(t, "route.test.js", code))
		if err := os.WriteFile(filepath.Join(dir, "setup.js"), []byte("import vm from 'node:vm';"), 0o600); err != nil {
			t.Fatal(err)
		}
		own, foreign := cases.FindOwnTests(filepath.Join(dir, "route.ts"))
		got := ""
		for _, f := range foreign {
			got += f.Import
		}
		if got != want || len(own)+len(foreign) != 1 {
			t.Errorf("%s: own %v, foreign %v; want %q", code, own, foreign, want)
		}
	}
}
