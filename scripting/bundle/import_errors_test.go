package bundle_test

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"outrider/scripting/bundle"
)

func TestFailedImportsNameTheirCause(t *testing.T) {
	const npm = "`npm init -y`"
	for name, want := range map[string]struct{ says, omits string }{
		"./lib/device":    {"there is no file lib/device.ts or lib/device.js", "begin with"},
		"./lib/data.json": {"there is no file lib/data.json;", "node_modules"},
		"./lib/agent":     {`lib/agent.ts:1:19: cannot find "../gone" to import: there is no file gone.ts`, "begin with"},
		"./lib":           {"a directory without index.ts or index.js", "no file"},
		"outrider":        {`no import from "outrider" is needed`, "node_modules"},
		"outrider/types":  {`no import from "outrider/types" is needed`, "node_modules"},
		"./outrider":      {`no import from "./outrider" is needed`, "no file"},
		"./lib/outrider":  {"there is no file lib/outrider.ts", "is needed"},
		"absent":          {npm, "is outside"},
		"of-the-app":      {"of-the-app/index.js is outside the script's directory: npm installs into the nearest directory with a package.json", "move it"},
		"../shared":       {"shared.js is outside the script's directory: move it there", npm},
	} {
		entry := files(t,
			[2]string{"scripts/route.ts", "import { x } from '" + name + "';\nexport default () => x;"},
			[2]string{"scripts/outrider.d.ts", "declare const x: string;"},
			[2]string{"scripts/lib/agent.ts", "export { x } from '../gone';"},
			[2]string{"node_modules/of-the-app/index.js", "export const x = 'one';"},
			[2]string{"shared.js", "export const x = 'one';"},
		)
		_, err := bundle.Build(entry, bundle.Options{})
		if got := fmt.Sprint(err); !strings.Contains(got, want.says) || strings.Contains(got, want.omits) || strings.Contains(got, "SyntaxError") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestMissingScriptNamesTheOneBesideIt(t *testing.T) {
	dir := filepath.Dir(files(t, [2]string{"route.ts", "export default () => 'one';"}))
	for name, isSuggested := range map[string]bool{"route.js": true, "route": true, "other.js": false} {
		_, err := bundle.Build(filepath.Join(dir, name), bundle.Options{})
		if !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), "did you mean route.ts") != isSuggested {
			t.Errorf("%s: %v", name, err)
		}
	}
}
