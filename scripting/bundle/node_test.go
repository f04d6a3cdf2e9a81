package bundle_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"outrider/scripting/bundle"
)

func TestOnlyCryptoAndBufferOfNodeAreProvided(t *testing.T) {
	const provided, polyfill = "__outriderNode", "of the package"
	for _, c := range []struct{ imports, file, text, want, without string }{
		{imports: "import { createHmac as x } from 'node:crypto'", want: provided},
		{imports: "const x = require('crypto')", want: provided},
		{imports: "import { createSign as x } from 'node:crypto'", want: "route.ts:1:10: createSign is not available in a routing script: node:crypto has only createHash"},
		{imports: "import x from 'node:os'", want: "only local files, node:crypto and node:buffer"},
		{"import x from 'buffer'", "buffer", "export default '" + polyfill + "'", polyfill, provided},
		{"import x from 'probing'", "probing", "try { exports.c = require('crypto') } catch { exports.c = '" + polyfill + "' }", polyfill, provided},
	} {
		dir := t.TempDir()
		files := map[string]string{"route.ts": c.imports + ";\nexport default () => x;", "node_modules/" + c.file + "/index.js": c.text}
		for name, text := range files {
			if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		b, err := bundle.Build(filepath.Join(dir, "route.ts"), bundle.Options{})
		got := string(b.Source.Code)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || c.without != "" && strings.Contains(got, c.without) {
			t.Errorf("%s: want %q, got\n%s", c.imports, c.want, got)
		}
	}
}
