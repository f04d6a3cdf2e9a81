package spool

import (
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestATemporaryDirectoryInMemoryGetsLittleRoom(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	tmpfs := func(size uint64) *unix.Statfs_t {
		return &unix.Statfs_t{Type: unix.TMPFS_MAGIC, Frsize: mib, Blocks: size}
	}
	for name, c := range map[string]struct {
		disk         *unix.Statfs_t
		memory, want int64
	}{
		"a disk":                  {&unix.Statfs_t{Type: unix.EXT4_SUPER_MAGIC, Frsize: mib, Blocks: 64}, 64 * mib, 1024 * mib},
		"a missing directory":     {nil, 64 * mib, 1024 * mib},
		"a small container":       {tmpfs(64), 64 * mib, 8 * mib},
		"a small tmpfs":           {tmpfs(64), 8192 * mib, 48 * mib},
		"neither size is known":   {tmpfs(0), 0, 1024 * mib},
		"less than the spare 16M": {tmpfs(1), 64 * mib, 0},
	} {
		if got := sizeOf(c.disk, c.memory); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestOnlyADefaultDirectoryGivesWayToADisk(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		dir, want string
		disks     []string
	}{
		{"/dev/shm", "/var/tmp", []string{"/var/tmp"}},
		{"/tmp", "/var/tmp", []string{"/var/tmp"}},
		{"/tmp", "/tmp", []string{"/tmp", "/var/tmp"}},
		{"/dev/shm", "/dev/shm", nil},
		{"/mnt/ram", "/mnt/ram", []string{"/var/tmp"}},
	} {
		if got := chooseDir(c.dir, func(dir string) bool { return slices.Contains(c.disks, dir) }); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
	if isWritableDisk("/dev/shm") || isWritableDisk("/dev/null") {
		t.Error("memory counts as a disk")
	}
}
