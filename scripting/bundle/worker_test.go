package bundle_test

import (
	"strings"
	"testing"
)

func TestAFetchHandlerIsNotTakenForAScript(t *testing.T) {
	for exported, refused := range map[string]bool{
		"{ async fetch() {} }": true,
		"new class { fetch = () => {}; route() { return this } }": true, // as Hono
		"new class { fetch() {} route() { return 'one' } }":       false,
		"{ fetch() {}, route() { return 'one' } }":                false,
	} {
		_, _, err := load(t, files(t, [2]string{"route.js", "export default " + exported}))
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "docs/recipes/workers.md") {
			t.Errorf("%s: %v", exported, err)
		}
	}
}
