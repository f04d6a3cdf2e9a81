//go:build unix

package config

import (
	"io/fs"
	"os"
	"syscall"
	"testing"
	"testing/fstest"
)

func TestASecretThatIsReadThroughItsGroupNeedsNoChmod(t *testing.T) {
	const stranger = 1<<31 - 2
	self, group := uint32(os.Geteuid()), uint32(os.Getegid())
	for _, c := range []struct {
		name     string
		mode     fs.FileMode
		uid, gid uint32
		open     bool
	}{
		{"a Secret with fsGroup", 0o440, stranger, group, false},
		{"an administrator's file", 0o640, stranger, group, false},
		{"the key of init --gossip", 0o640, 65532, 65532, false},
		{"that key, readable by all", 0o644, 65532, 65532, true},
		{"readable by all", 0o444, stranger, group, true},
		{"writable by the group", 0o660, stranger, group, true},
		{"another group", 0o440, stranger, stranger, true},
		{"the process's own file", 0o440, self, group, true},
	} {
		mount := fstest.MapFS{"gossip": {Mode: c.mode, Sys: &syscall.Stat_t{Uid: c.uid, Gid: c.gid}}}
		if got := (Files{Stat: mount.Stat}).openToOthers("gossip"); (got != "") != c.open {
			t.Errorf("%s: open to others: %q", c.name, got)
		}
	}
}

func TestASecretInAKubernetesVolumeNeedsNoChmod(t *testing.T) {
	file := &fstest.MapFile{Mode: 0o444, Sys: &syscall.Stat_t{}}
	mount := fstest.MapFS{"secrets/gossip": file, "secrets/..data/gossip": file}
	if got := (Files{Stat: mount.Stat}).openToOthers("secrets/gossip"); got != "" {
		t.Errorf("open to others: %q", got)
	}
}
