//go:build integration

package scripts

import "testing"

// appFiles is the folder testdata/app, as the compiler finds it.
const appFiles = "../integration/test/scripts/testdata/app/"

func TestTheTypesLeaveThoseOfAnAppAlone(t *testing.T) {
	const ours, node, dom = "outrider.d.ts", appFiles + "node.d.ts", "es2020,dom,dom.iterable"
	for name, arguments := range map[string][]string{
		"before Node's": {ours, node, appFiles + "server.ts"}, // the first declaration of a variable counts
		"after Node's":  {node, ours, appFiles + "server.ts"},
		"with the DOM":  {"--lib", dom, ours, appFiles + "page.ts", appFiles + "route.ts"},
		"with both":     {"--lib", dom, ours, node, appFiles + "page.ts"},
	} {
		if faults := check(t, arguments...); faults != "" {
			t.Errorf("%s:\n%s", name, faults)
		}
	}
}

func TestScriptsHaveTheTypesOfWebGlobals(t *testing.T) {
	if faults := check(t, "outrider.d.ts", appFiles+"route.ts"); faults != "" {
		t.Error(faults)
	}
}
