package watch

import (
	"crypto/sha256"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// A Digest is a hash of a set of files. Equal digests mean equal files.
type Digest [sha256.Size]byte

// fileDigest is a hash of one file's content.
type fileDigest [sha256.Size]byte

func digestContent(content []byte, err error) fileDigest {
	if err != nil {
		content = []byte("cannot be read: " + cause(err).Error())
	}
	return sha256.Sum256(content)
}

// irregular returns the digest of pipes and devices, which can be read only once or for ever.
func irregular() fileDigest { return sha256.Sum256([]byte("not a regular file")) }

// DigestFiles returns a hash of the files' contents.
func DigestFiles(files []string) Digest { return new(Contents).Digest(files) }

func combine(files []string, of func(file string) fileDigest) Digest {
	sum := sha256.New()
	for _, file := range files {
		one := of(file)
		sum.Write([]byte(file + "\x00"))
		sum.Write(one[:])
	}
	return Digest(sum.Sum(nil))
}

// dirsOf returns the directories of the files without duplicates, and those that symbolic links
// lead to.
func dirsOf(files []string) []string {
	var dirs []string
	for _, file := range files {
		dirs = append(dirs, filepath.Dir(file))
	}
	slices.Sort(dirs)
	dirs = slices.Compact(dirs)
	for _, dir := range slices.Clone(dirs) {
		if target, err := filepath.EvalSymlinks(dir); err == nil {
			dirs = append(dirs, target)
		}
	}
	for _, file := range files {
		if info, err := os.Lstat(file); err != nil || info.Mode()&fs.ModeSymlink == 0 {
			continue // its directory is in the list already
		}
		if target, err := filepath.EvalSymlinks(file); err == nil {
			dirs = append(dirs, filepath.Dir(target))
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
