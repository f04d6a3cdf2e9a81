package bundle

import (
	"errors"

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
	byteMemory  = 7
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
		b.read, b.needed = 0, 0
		if result := api.Build(o); b.needed <= b.free {
			return result
		}
		b.work.Size, b.work.Estimate = b.read, max(b.work.Estimate, b.needed)
		b.work.What = "the code with its imports, as far as they were read,"
		b.job.Grow(b.needed)
		b.free = max(b.job.Free(), b.needed)
	}
}

// fits counts a file, and reports whether there is memory for it.
func (b *build) fits(content string) bool {
	size := int64(len(content))
	need := fileMemory + srcfile.CountTokens(content)*tokenMemory + size*byteMemory
	b.mu.Lock()
	defer b.mu.Unlock()
	b.read, b.needed = b.read+size, b.needed+need
	return b.needed <= b.free
}
