package admintoken

import (
	"errors"
	"io/fs"
	"os"
	"testing"
)

func TestAPlainFileIsNoDirectoryOfTokens(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	if err := os.WriteFile(ownTokenDir(), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Published(tokenAddress); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want that no token exists", err)
	}
}
