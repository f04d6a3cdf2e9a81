package config

import (
	"fmt"
	"path/filepath"
)

// stateDir completes state_dir. With * as its last element, each running sidecar gets a subdirectory of its own.
func (u *validator) stateDir() {
	c := u.c
	c.StateDir = u.r.locate("state_dir", c.StateDir, u.found)
	if filepath.Base(c.StateDir) != "*" {
		return
	}
	c.StateDir = filepath.Dir(c.StateDir)
	if u.claimStateDir == nil {
		return
	}
	if c.Process == nil && c.Outbound != nil && c.Outbound.CAFile != "" {
		u.r.fault("state_dir", "an app that trusts outbound.ca_file needs the same key at every start; write a directory without *")
		return
	}
	own, err := u.claimStateDir(c.StateDir)
	if err != nil { // like any state_dir that is not writable, it prevents no start
		u.r.warnings = append(u.r.warnings, fmt.Sprintf("state_dir: %v; make %s writable for this user, and restart the sidecar", err, c.StateDir))
		own = filepath.Join(c.StateDir, "unclaimed")
	}
	c.StateDir = own
}
