package app

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// checkFolders returns an error if the configuration or the script is in a folder that was removed, but that the
// process still holds as its working directory or as a mount. It then never sees a new folder of the same name.
func (r *reloader) checkFolders() error {
	running := r.active.Load().config
	for _, file := range []string{running.File, running.Script.File} {
		if folder := removedFolderOf(file); folder != "" {
			return fmt.Errorf("%s was removed, as by a switch to a git branch without it, so edits of %s have no effect; "+
				"restart the sidecar, or its container, when the folder is back", folder, file)
		}
	}
	return nil
}

// removedFolderOf describes such a folder on the path of a file; "" if there is none.
func removedFolderOf(file string) string {
	if file == "" {
		return ""
	}
	file, err := filepath.Abs(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "the working directory"
	}
	if folder := nearestExisting(file); folder != file && isRemoved(folder) {
		return "the folder that is mounted at " + folder
	}
	return ""
}

// nearestExisting returns the longest part of a path that exists.
func nearestExisting(path string) string {
	for {
		if _, err := os.Stat(path); err == nil || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}

// isRemoved reports whether a folder was removed. Linux still opens such a folder, but refuses to list it.
func isRemoved(folder string) bool {
	f, err := os.Open(folder)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = f.ReadDir(1)
	return errors.Is(err, fs.ErrNotExist)
}
