package bundle_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"outrider/scripting/bundle"
)

// publish updates a volume as the kubelet does.
func publish(t *testing.T, volume, update string, files map[string]string) {
	t.Helper()
	err := os.MkdirAll(filepath.Join(volume, update), 0o700)
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(volume, update, name), []byte(text), 0o600))
		os.Symlink(filepath.Join("..data", name), filepath.Join(volume, name)) // it exists after the first update
	}
	err = errors.Join(err, os.Symlink(update, filepath.Join(volume, "..data_tmp")), os.Rename(filepath.Join(volume, "..data_tmp"), filepath.Join(volume, "..data")))
	if err != nil {
		t.Fatal(err)
	}
}

func TestBundleDoesNotDependOnTheFolderOfAConfigMap(t *testing.T) {
	root := t.TempDir()
	scripts, library := filepath.Join(root, "scripts"), filepath.Join(root, "library")
	var first string
	for _, update := range []string{"..2030_01_01.1", "..2030_01_02.2"} {
		publish(t, library, update, map[string]string{"index.js": "module.exports = { two: 'two' };"})
		publish(t, scripts, update, map[string]string{
			"route.js": "import { one } from './names.js';\nimport { two } from '../library/index.js';\nexport default (req) => req.path ? one : two;",
			"names.js": "export const one = 'one';",
		})
		for _, entry := range []string{"route.js", "..data/route.js"} {
			b, err := bundle.Build(filepath.Join(scripts, entry), bundle.Options{Imports: []string{library}})
			if err != nil {
				t.Fatal(err)
			}
			built := string(b.Source.Code) + string(b.Source.Map)
			if first == "" {
				first = built
			}
			if built != first || strings.Contains(built, "2030") {
				t.Errorf("%s of update %s is built as\n%s", entry, update, built)
			}
		}
	}
}

func TestConfigMapCannotImportFromOutsideItsVolume(t *testing.T) {
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "outside.js"), []byte("export default 'one';"), 0o600); err != nil {
		t.Fatal(err)
	}
	publish(t, filepath.Join(root, "scripts"), "..1", map[string]string{"route.js": "import to from '../outside.js';\nexport default () => to;"})
	if _, err := bundle.Build(filepath.Join(root, "scripts", "route.js"), bundle.Options{}); err == nil || !strings.Contains(err.Error(), "outside the script's directory") {
		t.Errorf("got %v", err)
	}
}
