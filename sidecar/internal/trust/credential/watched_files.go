package credential

import (
	"io/fs"
	"os"
)

// watchedFiles are files that are loaded together.
type watchedFiles struct {
	paths   []string
	seen    []fs.FileInfo
	failed  bool  // The last load has failed.
	refused error // refused is the last error, once the same files have failed twice.
}

// watchFiles must precede the first load, so that no change is missed.
func watchFiles(paths ...string) watchedFiles {
	return watchedFiles{paths: paths, seen: fileInfos(paths)}
}

// refresh calls load after a change, and then until it succeeds, because the time or a new owner can make
// the same files usable. Of the errors for the same files, it returns only the second.
func (w *watchedFiles) refresh(load func() (changed bool, err error)) (changed bool, err error) {
	now := fileInfos(w.paths)
	same := unchanged(now, w.seen)
	if same && !w.failed {
		return false, nil
	}
	changed, err = load()
	w.seen, w.failed = now, err != nil
	if !same {
		err = nil
	}
	reported := w.refused != nil
	w.refused = err
	if reported {
		return changed, nil
	}
	return changed, err
}

// fileInfos returns information that detects a changed file, including a changed target of a
// symbolic link. It is nil for a missing file.
func fileInfos(files []string) []fs.FileInfo {
	infos := make([]fs.FileInfo, len(files))
	for i, file := range files {
		infos[i], _ = os.Stat(file)
	}
	return infos
}

func unchanged(a, b []fs.FileInfo) bool {
	for i := range a {
		switch {
		case a[i] == nil || b[i] == nil:
			if a[i] != b[i] {
				return false
			}
		case !os.SameFile(a[i], b[i]), a[i].Size() != b[i].Size(), !a[i].ModTime().Equal(b[i].ModTime()):
			return false
		}
	}
	return true
}
