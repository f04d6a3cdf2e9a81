//go:build integration

package scripts

import "testing"

func TestTheSinglePageAppHasNoTypeErrors(t *testing.T) {
	const project = "../integration/examples/spa/"
	faults := check(t, "outrider.d.ts", project+"route.js") + check(t, "--lib", "es2020,dom,dom.iterable", project+"public/assets/app.js")
	if faults != "" {
		t.Error(faults)
	}
}
