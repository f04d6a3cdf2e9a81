package bundle_test

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"outrider/scripting/bundle"
)

// behindLink returns a path to a script that leads through a link to its directory.
func behindLink(t *testing.T, entry string) string {
	t.Helper()
	link := filepath.Join(t.TempDir(), "current")
	if err := os.Symlink(filepath.Dir(entry), link); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(link, filepath.Base(entry))
}

func TestScriptBehindLinkIsBuiltLikeAnyOther(t *testing.T) {
	script := [2]string{"route.js", "import * as lists from './lists.js';\nexport default (req) => lists.blocked?.includes(req.ip) ? 'one' : 'two';"}
	for name, c := range map[string]struct{ file, text, says string }{
		"correct import": {"lists.js", "export const blocked = [];", "<nil>"},
		"empty import":   {"lists.js", "", "lists.js exports nothing"},
		"binary import":  {"lists.js", "\xff\x00", "lists.js"},
		"missing import": {"other.js", "", "cannot find"},
	} {
		t.Run(name, func(t *testing.T) {
			entry := files(t, script, [2]string{c.file, c.text})
			link := behindLink(t, entry)
			want, wantErr := bundle.Build(entry, bundle.Options{})
			got, err := bundle.Build(link, bundle.Options{})
			if says := fmt.Sprint(err); says != fmt.Sprint(wantErr) || !strings.Contains(says, c.says) {
				t.Errorf("behind the link: %v\nby its real path: %v", err, wantErr)
			}
			if !reflect.DeepEqual(got.Source, want.Source) {
				t.Errorf("the link changes the version:\n%s", got.Source.Code)
			}
			lists := filepath.Join(filepath.Dir(link), "lists.js")
			if !slices.Equal(got.Files, []string{lists, link}) {
				t.Errorf("the files to watch do not lead through the link: %v", got.Files)
			}
			if imports := bundle.ListImports(link); len(imports) != 1 || imports[0].Path != lists {
				t.Errorf("imports: %v", imports)
			}
		})
	}
}
