package compose

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestABuildThatWouldGetTheSidecarsFolderIsNamed(t *testing.T) {
	t.Parallel()
	const here, above = "the line outrider/ to site/.dockerignore", "the line site/outrider/ to .dockerignore"
	for _, c := range []struct{ keys, file, text, want string }{
		{keys: ""},
		{keys: "build: app"},
		{keys: "build: outrider"},
		{keys: "build: https://git.example/shop.git"},
		{keys: "build: .", want: here},
		{keys: "build: { target: dev }", want: here},
		{keys: "build: { context: '${TOP:-..}' }", want: above},
		{keys: "build: .\n  worker: { build: ./ }\n  tests: { build: .. }", want: here + " and " + above},
		{keys: "build: app\n---\nservices: { shop: { build: { target: dev } } }"},
		{keys: "build: .\n---\nservices: { shop: { build: !reset null } }"},
		{"build: .", ".dockerignore", "outrider/", ""},
		{"build: .", ".dockerignore", "/outrider\r\n", ""},
		{"build: .", ".dockerignore", "outrider/**", ""},
		{"build: .", ".dockerignore", "*\n!src", ""},
		{"build: .", ".dockerignore", "*\n!**/*.js", here},
		{"build: .", ".dockerignore", "# outrider/\noutrider.log\n**/*.js", here},
		{"build: .", ".dockerignore", "[", here},
		{"build: ..", "../.dockerignore", "outrider/", above},
		{"build: ..", "../.dockerignore", "**/outrider", ""},
		{"build: .", "Dockerfile.dockerignore", "outrider", ""},
		{"build: { dockerfile: ci/app }", "ci/app.dockerignore", "", "the line outrider/ to site/ci/app.dockerignore"},
		{"extends: { file: lib/c.yaml, service: base }", "lib/c.yaml", "services: { base: { build: . } }", ""},
		{"extends: { file: lib/c.yaml, service: base }", "lib/c.yaml", "services: { base: { build: .. } }", here},
		{"\ninclude: [lib/c.yaml]", "lib/c.yaml", "services: { base: { build: { target: dev } } }", ""},
	} {
		files := map[string]string{}
		if c.file != "" {
			files["site/"+c.file] = c.text
		}
		top := folderWith(t, files)
		result, err := Make(filepath.Join(top, "site/compose.yaml"), []byte(shop("    "+c.keys)), []Target{{"shop", 80}}, Options{Folder: "./outrider"})
		if err != nil {
			t.Fatalf("%q: %v", c, err)
		}
		notes := strings.ReplaceAll(sprint(result.Notes), top+"/", "")
		if c.want == "" && strings.Contains(notes, "dockerignore") || c.want != "" && strings.Count(notes, "add "+c.want+", or") != 1 {
			t.Errorf("%q: %s", c, notes)
		}
	}
}
