package folder

import (
	"path/filepath"
	"slices"
)

// openLinked opens a name for which openInside has met a link that is absolute or leads out. Its target has to
// be inside the folder or one of Links, and is opened like a file of a folder there.
func (f *Folder) openLinked(name string) (*descriptor, error) {
	target, err := filepath.EvalSymlinks(f.Dir + "/" + name)
	if err != nil {
		return nil, openError(err)
	}
	target = resolve(target)
	for i, dir := range append(slices.Clip(f.Links), f.Dir) {
		dir = resolve(dir)
		if inner, ok := nameBelow(dir, target); ok {
			opened, err := (&Folder{Dir: dir}).openInside(inner)
			if err != nil {
				return nil, err
			}
			if opened.resolved, opened.target = inner, inner; i < len(f.Links) {
				opened.target = target
			}
			return opened, nil
		}
	}
	return nil, errOutside
}

// Resolved returns Dir without links. It returns an error if the disk hangs.
func (f *Folder) Resolved() (string, error) {
	if !f.beginLookup() {
		return "", errBusy
	}
	defer f.endLookup()
	if hasNoLinks(f.Dir) {
		return f.Dir, nil
	}
	return resolve(f.Dir), nil
}
