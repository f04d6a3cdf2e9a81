package bundle_test

import (
	"strings"
	"testing"
)

func TestPackagesAreBuiltAsForAWebWorker(t *testing.T) {
	const (
		forNode     = "module.exports = require('util').format('one');"
		forDocument = "module.exports = document.title;"
		portable    = "module.exports = 'two';"
	)
	for name, c := range map[string]struct{ manifest, index string }{
		"another main file":                {`{ "browser": "portable.js" }`, forNode},
		"a replaced file":                  {`{ "browser": { "./node.js": "./portable.js" } }`, "module.exports = require('./node');"},
		"an omitted file":                  {`{ "browser": { "./node.js": false } }`, "module.exports = typeof require('./node') === 'object' ? 'two' : 'one';"},
		"an omitted file by its full name": {`{ "browser": { "./node.js": false } }`, "require('./node.js'); module.exports = 'two';"},
		"an omitted module":                {`{ "browser": { "util": false } }`, "module.exports = require('util').format ? 'one' : 'two';"},
		"a condition":                      {`{ "exports": { "browser": "./portable.js", "default": "./node.js" } }`, ""},
		"a worker's condition":             {`{ "exports": { "worker": "./portable.js", "browser": "./document.js" } }`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, _, err := load(t, files(t,
				[2]string{"route.js", "import cluster from 'p'; export default () => cluster;"},
				[2]string{"node_modules/p/package.json", c.manifest},
				[2]string{"node_modules/p/index.js", c.index},
				[2]string{"node_modules/p/node.js", forNode},
				[2]string{"node_modules/p/document.js", forDocument},
				[2]string{"node_modules/p/portable.js", portable},
			))
			if err != nil {
				t.Fatal(err)
			}
			if d := s.Route(pathRequest("/")); d.Cluster != "two" {
				t.Errorf("got %+v", d)
			}
		})
	}
}

func TestBundlerDefinesNoEnvironmentVariables(t *testing.T) {
	s, _, err := load(t, files(t, [2]string{"route.js", "export default () => process.env.NODE_ENV === 'production' ? 'one' : 'two';"}))
	if err != nil {
		t.Fatal(err)
	}
	if d := s.Route(pathRequest("/")); d.Err == nil || !strings.Contains(d.Err.Error(), "process is not") {
		t.Errorf("got %+v", d)
	}
}

func TestAPackageMayListEvalAmongTheGlobals(t *testing.T) {
	s, _, err := load(t, files(t,
		[2]string{"route.js", "import globals from 'p'; export default () => globals['%eval%'] ?? 'two';"},
		[2]string{"node_modules/p/index.js", "module.exports = { Array: Array, '%eval%': eval };"},
	))
	if err != nil {
		t.Fatal(err)
	}
	if d := s.Route(pathRequest("/")); d.Cluster != "two" {
		t.Errorf("got %+v", d)
	}
}
