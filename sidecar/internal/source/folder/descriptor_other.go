//go:build !linux

package folder

// openInside opens a name, and never leaves the folder.
func (f *Folder) openInside(name string) (*descriptor, error) { return f.openInRoot(name) }

// hasNoLinks reports whether the path of a directory is known to have no links.
func hasNoLinks(string) bool { return false }
