package bundle

import (
	"errors"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/evanw/esbuild/pkg/api"

	"outrider/scripting"
	"outrider/scripting/internal/engine/srcfile"
	"outrider/scripting/support/headroom"
)

// What esbuild takes at its peak for the files that it reads, in bytes. It parses all of a file, however little of
// it the script imports.
const (
	fileMemory  = 24 << 10
	tokenMemory = 90
	byteMemory  = 9
	// partMemory is the least for a part that tree shaking can drop: a top-level statement, or a key of a JSON object.
	partMemory = 1800
)

var errNoMemory = errors.New("there is no memory for this file")

// memory keeps a build within the memory limit. esbuild cannot be stopped once it has the files, and reads them on
// goroutines of its own, so it gets only as many as fit into the memory that was free before.
type memory struct {
	job  *headroom.Job
	work *headroom.Work
	// read is the size of the files so far, and needed the memory for them; both in bytes.
	read, needed int64
	free         int64
	// imports has the paths that were counted: true for those that require names.
	imports map[string]bool
}

// limited runs a step for an entry file with this content as a job of package headroom.
func (b *build) limited(entry []byte, step func() error) error {
	b.work = scripting.Source{Name: b.name, Code: entry}.Work()
	if b.tests {
		b.work.What, b.work.Remedy = "the test file", "split it into several files"
	}
	return srcfile.Load(b.work, func(job *headroom.Job) error {
		b.job = job
		return step()
	})
}

// buildWithinMemory is api.Build, but ends the job if the files need more memory than it can free.
func (b *build) buildWithinMemory(o api.BuildOptions) api.BuildResult {
	b.free = b.job.Free()
	for {
		b.read, b.needed, b.imports = 0, 0, make(map[string]bool)
		if result := api.Build(o); b.needed <= b.free {
			return result
		}
		b.work.Size, b.work.Estimate = b.read, max(b.work.Estimate, b.needed)
		b.work.What = "the code with its imports, as far as they were read,"
		b.job.Grow(b.needed)
		b.free = max(b.job.Free(), b.needed)
	}
}

// countImports counts a file as soon as it is imported, because esbuild then starts a goroutine for it. It leaves
// out those for which there is no memory.
func (b *build) countImports(p api.PluginBuild) {
	p.OnResolve(api.OnResolveOptions{Filter: `.*`}, func(a api.OnResolveArgs) (api.OnResolveResult, error) {
		path := filepath.Join(a.ResolveDir, a.Path)
		b.mu.Lock()
		defer b.mu.Unlock()
		required, known := b.imports[path]
		if !known {
			b.needed += fileMemory
		}
		b.imports[path] = required || a.Kind == api.ResolveJSRequireCall
		return api.OnResolveResult{External: b.needed > b.free}, nil
	})
}

// loadWithinMemory is load for one file at a time, until the memory is used up.
func (b *build) loadWithinMemory(path, entry string) (string, error) {
	b.reading.Lock()
	defer b.reading.Unlock()
	if !b.fits(0, 0) {
		return "", errNoMemory
	}
	content, err := b.load(path, entry)
	if err == nil && !b.fits(int64(len(content)), b.memoryFor(path, content)) {
		return "", errNoMemory
	}
	return content, err
}

// fits counts the size of a file and the memory that it needs, and reports whether that is free.
func (b *build) fits(size, need int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.read, b.needed = b.read+size, b.needed+need
	return b.needed <= b.free
}

// memoryFor returns the bytes that esbuild takes for the content of a file.
func (b *build) memoryFor(path, content string) int64 {
	extent := srcfile.Measure(content)
	parts := extent.Items[0]
	if b.isSplitByKeys(path, content) {
		parts = extent.Items[1]
	}
	// The output is indented by two spaces, and has escapes for all but ASCII.
	escapes := 3 * (len(content) - utf8.RuneCountInString(content))
	size := max(int64(len(content)+escapes), 2*extent.Indentation)
	return max(extent.Tokens*tokenMemory, parts*partMemory) + size*byteMemory
}

// isSplitByKeys reports whether a file is a JSON object of which esbuild exports each key.
func (b *build) isSplitByKeys(path, content string) bool {
	name, isJSON := strings.CutSuffix(path, ".json")
	b.mu.Lock()
	defer b.mu.Unlock()
	return isJSON && strings.HasPrefix(strings.TrimSpace(content), "{") && !b.imports[path] && !b.imports[name]
}
