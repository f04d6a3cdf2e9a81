package program

import (
	"os"
	"testing"
)

// SocketFolder returns a folder for Unix sockets that is removed when the test ends. The path of a socket
// has at most 103 bytes on macOS, and that of t.TempDir contains the name of the test.
func SocketFolder(t testing.TB) string {
	t.Helper()
	folder, err := os.MkdirTemp("", "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	return folder
}
