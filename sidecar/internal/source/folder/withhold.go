package folder

import (
	"errors"
	"io"
	"path"
	"strings"
)

// Candidate is a file that is about to be sent.
type Candidate struct {
	Name string // Name is the path below the folder by which the file was found.
	// Target is the path below the folder to which the links in Name lead, or an absolute path in one of Links.
	Target  string
	Content io.ReaderAt
}

var errAdminToken = errors.New("it is the admin token of a sidecar, which is never sent")

// withhold returns an error for a file that must not be sent.
func (f *Folder) withhold(found *file) error {
	c := Candidate{Name: found.name, Target: found.target, Content: found.descriptor}
	if c.Target == "" {
		c.Target = strings.TrimPrefix(resolve(f.Dir+"/"+c.Name), strings.TrimSuffix(resolve(f.Dir), "/")+"/")
	}
	switch {
	case isAdminToken(c.Target):
		return errAdminToken
	case f.Withhold == nil:
		return nil
	}
	return f.Withhold(c)
}

// isAdminToken reports whether a file has the name under which sidecars publish their tokens, admin-PORT.token. No
// configuration knows all those files, since each sidecar of the machine writes one to its temporary directory.
func isAdminToken(name string) bool {
	if !strings.EqualFold(path.Ext(name), ".token") {
		return false
	}
	port, ok := strings.CutPrefix(strings.ToLower(path.Base(name)), "admin-")
	return ok && strings.TrimLeft(port, "0123456789") == ".token"
}
