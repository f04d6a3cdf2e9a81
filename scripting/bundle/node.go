package bundle

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"outrider/scripting/internal/engine/builtin"

	"github.com/evanw/esbuild/pkg/api"
)

// nodeNamespace is esbuild's namespace for the modules of Node that scripts can import.
const nodeNamespace = "node"

// provideNodeModules makes esbuild resolve and load those modules.
func (b *build) provideNodeModules(p api.PluginBuild) {
	p.OnResolve(api.OnResolveOptions{Filter: `^(node:)?[a-z]+$`}, func(a api.OnResolveArgs) (api.OnResolveResult, error) {
		// Packages try require('crypto') to find out whether they run in Node, and would then expect all of it.
		probes := a.Kind == api.ResolveJSRequireCall && isInPackage(b.displayName(a.Importer))
		if !isProvided(a.Path, a.ResolveDir) || probes {
			return api.OnResolveResult{}, nil
		}
		return api.OnResolveResult{Path: strings.TrimPrefix(a.Path, "node:"), Namespace: nodeNamespace}, nil
	})
	p.OnLoad(api.OnLoadOptions{Filter: `.*`, Namespace: nodeNamespace}, func(a api.OnLoadArgs) (api.OnLoadResult, error) {
		return api.OnLoadResult{Contents: new(builtin.NodeModule(a.Path))}, nil
	})
}

// isProvided reports whether an import in a directory names such a module. Without node: before the name,
// an installed package takes precedence.
func isProvided(name, from string) bool {
	module, explicit := strings.CutPrefix(name, "node:")
	return builtin.NodeExports(module) != nil && (explicit || !slices.ContainsFunc(withAncestors(from), func(dir string) bool {
		return exists(filepath.Join(dir, "node_modules", module))
	}))
}

var missingNodeExport = regexp.MustCompile(`^No matching export in "node:(\w+)" for import "(.*)"$`)

// explainNodeExport rewords esbuild's message about a name that such a module lacks; false for other messages.
func explainNodeExport(text string) (string, bool) {
	m := missingNodeExport.FindStringSubmatch(text)
	if m == nil {
		return "", false
	}
	return fmt.Sprintf("%s is not available in a routing script: node:%s has only %s", m[2], m[1], strings.Join(builtin.NodeExports(m[1]), ", ")), true
}
