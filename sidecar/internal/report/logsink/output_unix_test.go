//go:build unix

package logsink

import (
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"
)

func TestANamedPipeWithoutAReaderCanBeOpened(t *testing.T) {
	path := t.TempDir() + "/pipe"
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	w, _ := start(t, out, Options{})
	fmt.Fprintln(w, "line")
	r, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	got := make([]byte, 5)
	if _, err := io.ReadFull(r, got); err != nil || string(got) != "line\n" {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestStandardErrorIsNotOpenedAgain(t *testing.T) {
	out, err := Open("/dev/stderr")
	if err != nil || out.to != os.Stderr || out.file != nil {
		t.Errorf("%+v, %v", out, err)
	}
}
