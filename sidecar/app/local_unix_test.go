//go:build unix

package app_test

import (
	"fmt"
	"io"
	"syscall"
	"testing"
)

// A sidecar without free file descriptors cannot connect to any backend, which is not the
// fault of the backends.
func TestLocalErrorsDoNotCountAgainstBackends(t *testing.T) {
	one := newBackends(t, "one-a")
	s := start(t, fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    check: { type: tcp, interval: 50ms, fall: 1 }\n", list(one...)))
	s.awaitReady()
	client := dial(t, s)
	eventually(t, "the client is let in", func() bool { return s.Status().Clients == 1 })
	const request = "GET / HTTP/1.1\r\nHost: test\r\n\r\n"
	withoutDescriptors(t, func() {
		if _, err := io.WriteString(client.conn, request); err != nil {
			t.Fatal(err)
		}
		s.log.await(t, "requests wait, because the sidecar has too many open files")
		s.log.await(t, "a health check could not run")
	})
	if a := client.read(request); a.body != "one-a" {
		t.Errorf("the request that has waited got %+v", a)
	}
	if known := statusOf(s, one[0]); known.State != "up" || known.Reason != "" {
		t.Errorf("the backend is %+v", known)
	}
	if out := s.log.all(" out: "); len(out) > 0 {
		t.Errorf("told: %v", out)
	}
	if a := client.get("/"); a.body != "one-a" {
		t.Errorf("afterwards: %+v", a)
	}
}

// withoutDescriptors calls do while this process cannot open files.
func withoutDescriptors(t *testing.T, do func()) {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	none := limit
	none.Cur = 0
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &none); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
			t.Fatal(err)
		}
	}()
	do()
}
