package watch

import (
	"io/fs"
	"os"
	"time"
)

// Contents compares the contents of files. It reads a file again only if its size, times or inode
// have changed. The zero value is ready for use, by one goroutine at a time.
type Contents struct {
	// ReadFile replaces the function that reads a file or lists a directory. Optional.
	ReadFile func(path string) ([]byte, error)

	known map[string]knownFile
}

// knownFile is a file or directory that was read.
type knownFile struct {
	info   fs.FileInfo
	read   time.Time
	digest fileDigest
}

const (
	// timeUnit is the coarsest resolution of file times (FAT). A file that was read so shortly
	// after a change may have changed again with the same time.
	timeUnit = 2 * time.Second

	// rereadAfter bounds the delay on file systems whose times are not reliable.
	rereadAfter = time.Minute
)

// isCurrent reports whether the file with this information still has the known content.
func (k *knownFile) isCurrent(info fs.FileInfo, now time.Time) bool {
	if k.info == nil || !os.SameFile(k.info, info) || k.info.Size() != info.Size() || k.info.Mode() != info.Mode() {
		return false
	}
	changed := changeTime(info)
	return info.ModTime().Equal(k.info.ModTime()) && changed.Equal(changeTime(k.info)) &&
		k.read.Sub(changed) > timeUnit && k.read.Sub(info.ModTime()) > timeUnit && now.Sub(k.read) < rereadAfter
}

// Digest returns a hash of the files' contents.
func (c *Contents) Digest(files []string) Digest { return combine(files, c.digest) }

// DigestDirs also covers the names in the files' directories, so that it changes when a missing
// file appears, or one that takes precedence.
func (c *Contents) DigestDirs(files []string) Digest {
	dirs := dirsOf(files)
	if len(c.known) > 2*(len(files)+len(dirs)) {
		c.known = nil // most of it belongs to files that are no longer used
	}
	return combine(append(dirs, files...), c.digest)
}

func (c *Contents) digest(path string) fileDigest {
	info, err := os.Stat(path)
	if err != nil {
		return digestContent(nil, err)
	}
	now := time.Now()
	if known := c.known[path]; known.isCurrent(info, now) {
		return known.digest
	}
	if c.known == nil {
		c.known = make(map[string]knownFile)
	}
	known := knownFile{info: info, read: now, digest: c.read(path, info)}
	c.known[path] = known
	return known.digest
}

func (c *Contents) read(path string, info fs.FileInfo) fileDigest {
	switch {
	case !info.IsDir() && !info.Mode().IsRegular():
		return irregular()
	case c.ReadFile != nil:
		return digestContent(c.ReadFile(path))
	case info.IsDir():
		return digestContent(listDir(path))
	}
	return digestContent(ReadFile(path, MaxSize))
}

// listDir returns the names in a directory.
func listDir(path string) (names []byte, err error) {
	entries, err := os.ReadDir(path)
	for _, entry := range entries {
		names = append(names, entry.Name()+"/"...)
	}
	return names, err
}
