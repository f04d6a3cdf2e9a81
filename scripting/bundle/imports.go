package bundle

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"outrider/scripting/internal/engine/srcfile"

	"github.com/evanw/esbuild/pkg/api"
)

// An Import is a module that a file imports or requires.
type Import struct {
	// Name is the module as the file writes it.
	Name string
	// Path is the absolute path of a relative Name. It may lack the extension.
	Path string
	// Builtin is set if only another runtime provides the module, as for "fs", "node:test" or a URL.
	Builtin bool
}

// ListImports returns the imports of a file and of the files that it imports by a relative path, sorted
// by name. The modules need not exist. A file that cannot be read or parsed has none; [Build] says why.
func ListImports(entry string) []Import {
	at, err := locate(entry)
	if err != nil {
		return nil
	}
	b := &build{location: at, name: filepath.Base(at.entry), packages: make(map[string]bool)}
	code, err := readFile(at.entry)
	if err != nil || b.allowDirs(nil) != nil {
		return nil
	}
	text, err := srcfile.CheckText(b.name, code)
	if err != nil {
		return nil
	}
	var imports []Import
	_ = b.limited(code, func() error { // Build says why
		imports = b.scan(text)
		return nil
	})
	return imports
}

// scan collects the imports that esbuild resolves. It accepts syntax that the engine does not, such as
// top-level await.
func (b *build) scan(text string) []Import {
	var imports []Import
	collect := func(a api.OnResolveArgs) (api.OnResolveResult, error) {
		if a.Kind == api.ResolveEntryPoint {
			return api.OnResolveResult{}, nil
		}
		found := b.describeImport(a.Path, a.ResolveDir)
		b.mu.Lock()
		defer b.mu.Unlock()
		imports = append(imports, found)
		return api.OnResolveResult{External: found.Path == ""}, nil
	}
	b.buildWithinMemory(api.BuildOptions{
		EntryPoints: []string{b.entry}, AbsWorkingDir: b.dir, Bundle: true,
		Platform: api.PlatformNeutral, LogLevel: api.LogLevelSilent, TsconfigRaw: "{}",
		Plugins: []api.Plugin{{Name: "outrider", Setup: func(p api.PluginBuild) {
			p.OnResolve(api.OnResolveOptions{Filter: `.*`}, collect)
			b.setUp(p, text)
		}}},
	})
	slices.SortFunc(imports, func(a, b Import) int { return strings.Compare(a.Name, b.Name) })
	return imports
}

func (b *build) describeImport(name, from string) Import {
	if strings.HasPrefix(name, ".") {
		return Import{Name: name, Path: b.asGiven(filepath.Join(from, name))}
	}
	if isProvided(name, from) {
		return Import{Name: name}
	}
	if module, _, _ := strings.Cut(name, "/"); nodeBuiltins[module] {
		_, err := os.Stat(filepath.Join(filepath.Dir(b.entry), "node_modules", module)) // a polyfill
		return Import{Name: name, Builtin: err != nil}
	}
	return Import{Name: name, Builtin: strings.Contains(name, ":")}
}
