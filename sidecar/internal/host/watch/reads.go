package watch

import (
	"maps"
	"os"
	"slices"
	"sync"
)

// Reads records which files were read, and their contents at that time. The zero value is
// ready for use. It is safe for concurrent use.
type Reads struct {
	mu   sync.Mutex // guards the fields below
	held map[string]fileDigest
	lost map[string]bool // could not be read
}

// ReadFile is os.ReadFile for files up to [MaxSize]. If a file is read more than once, its first
// content is recorded.
func (r *Reads) ReadFile(path string) ([]byte, error) {
	content, err := ReadFile(path, MaxSize)
	digest := digestContent(content, err)
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		digest = irregular()
	}
	r.record(path, digest, err != nil)
	return content, err
}

// Check returns an error if a file cannot be read. It reads nothing, and records only an
// unreadable file, so that changes of a readable one do not count.
func (r *Reads) Check(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return nil // opening it could block
	}
	file, err := os.Open(path)
	if err != nil {
		r.record(path, digestContent(nil, err), true)
		return err
	}
	return file.Close()
}

func (r *Reads) record(path string, digest fileDigest, lost bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held == nil {
		r.held, r.lost = make(map[string]fileDigest), make(map[string]bool)
	}
	if _, known := r.held[path]; !known {
		r.held[path], r.lost[path] = digest, lost
	}
}

// Readable reports whether a file was read successfully.
func (r *Reads) Readable(path string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, known := r.held[path]
	return known && !r.lost[path]
}

// Files returns the files that were read, or could not be read, in alphabetical order.
func (r *Reads) Files() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.held))
}

// Digest returns what DigestFiles would have returned when the files were read.
func (r *Reads) Digest() Digest {
	files := r.Files()
	r.mu.Lock()
	defer r.mu.Unlock()
	return combine(files, func(file string) fileDigest { return r.held[file] })
}

// Look compares the files with what was read, and returns their names; see [Source].
func (r *Reads) Look(contents *Contents) (Snapshot, []string) {
	files := r.Files()
	now := contents.Digest(files)
	hasVanished := func(file string) bool {
		_, err := os.Stat(file)
		return err != nil && r.Readable(file)
	}
	changed := now != r.Digest()
	return Snapshot{Digest: now, Changed: changed, Missing: changed && slices.ContainsFunc(files, hasVanished)}, files
}
