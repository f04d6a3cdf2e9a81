//go:build unix

package admin

import (
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"
)

// owned describes a file with a given owner, which only root could create.
type owned struct{ uid uint32 }

func (owned) Name() string       { return "token" }
func (owned) Size() int64        { return 1 }
func (owned) Mode() fs.FileMode  { return 0o600 }
func (owned) ModTime() time.Time { return time.Time{} }
func (owned) IsDir() bool        { return false }
func (o owned) Sys() any         { return &syscall.Stat_t{Uid: o.uid} }

func TestTokenFileMustBelongToTheUserOrRoot(t *testing.T) {
	const user = 1000
	for _, row := range []struct{ owner, user int }{{user, user}, {0, user}, {0, 0}, {user, 0}} {
		if err := checkPrivate("token", owned{uint32(row.owner)}, row.user); err != nil {
			t.Errorf("%+v: %v", row, err)
		}
	}
	err := checkPrivate("token", owned{user + 1}, user)
	want := fmt.Sprintf("belongs to another user, who can read it (mode 0600, owner uid %d, and this process runs as uid", user+1)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
}
