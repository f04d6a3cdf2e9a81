package bundle

import (
	"encoding/json"
	"path/filepath"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// omittedNamespace is esbuild's namespace for the modules that the browser field of a package.json sets
// to false.
const omittedNamespace = "omitted"

// omitModules makes those modules empty. esbuild applies the rest of that field, but would ask the plugin
// to load these like any file.
func omitModules(p api.PluginBuild) {
	p.OnResolve(api.OnResolveOptions{Filter: `.*`}, func(a api.OnResolveArgs) (api.OnResolveResult, error) {
		if a.Kind == api.ResolveEntryPoint || !isOmitted(a.Path, a.ResolveDir) {
			return api.OnResolveResult{}, nil
		}
		return api.OnResolveResult{Path: a.Path, Namespace: omittedNamespace}, nil
	})
	p.OnLoad(api.OnLoadOptions{Filter: `.*`, Namespace: omittedNamespace}, func(api.OnLoadArgs) (api.OnLoadResult, error) {
		return api.OnLoadResult{Contents: new(""), Loader: api.LoaderEmpty}, nil
	})
}

// isOmitted reports whether the nearest browser field above a directory sets an import to false.
func isOmitted(name, from string) bool {
	for _, dir := range withAncestors(from) {
		var manifest struct{ Browser map[string]any }
		if text, err := readFile(filepath.Join(dir, "package.json")); err != nil || json.Unmarshal(text, &manifest) != nil || manifest.Browser == nil {
			if filepath.Base(dir) == "node_modules" {
				return false
			}
			continue
		}
		for key, replacement := range manifest.Browser {
			if replacement == false && namesImport(key, dir, name, from) {
				return true
			}
		}
		return false
	}
	return false
}

// namesImport reports whether a key of the browser field in dir means an import in the directory from.
func namesImport(key, dir, name, from string) bool {
	if !strings.HasPrefix(name, ".") {
		return key == name
	}
	file, imported := strings.TrimSuffix(filepath.Join(dir, key), ".js"), strings.TrimSuffix(filepath.Join(from, name), ".js")
	return file == imported || file == filepath.Join(imported, "index")
}
