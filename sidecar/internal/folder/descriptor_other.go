//go:build !linux

package folder

// openInside opens a name, and never leaves the folder.
func (f *Folder) openInside(name string) (*descriptor, error) { return f.openInRoot(name) }
