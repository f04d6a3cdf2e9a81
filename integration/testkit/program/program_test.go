package program

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestWaitingEndsWithTheProcessAndShowsItsLog(t *testing.T) {
	t.Parallel()
	p := Start(t, exec.Command("sh", "-c", "echo out; echo error >&2; exit 3"))
	err := p.WaitFor(t.Context(), time.Hour, Accepts("tcp", FreeAddress(t)))
	expectError(t, err, "exit status 3")
	expectError(t, err, "refused\nout\nerror\n")
	p.AwaitLog(t, "error")
}

func TestHungProcessIsAwaitedAndStoppedWithinLimits(t *testing.T) {
	t.Parallel()
	command := exec.Command("sh", "-c", "trap '' TERM; echo hung; read line")
	command.StdinPipe() // stays open and silent
	p := Start(t, command)
	p.AwaitLog(t, "hung")
	never := Ready(FreeAddress(t))
	expectError(t, p.WaitFor(t.Context(), 0, never), "refused")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	expectError(t, p.WaitFor(ctx, time.Hour, never), "canceled")
	expectError(t, p.StopWith(syscall.SIGTERM, 0), "killed")
}

func TestStatusListenerIsRead(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, "# HELP up is 0 or 1\nup 0\n\nbytes{of=\"a b\"} 1e+06\n")
	}))
	defer server.Close()
	status := server.Listener.Addr().String()
	expectError(t, Ready(status)(), "503")
	if got, err := Metrics(status); err != nil || !maps.Equal(got, map[string]float64{"up": 0, `bytes{of="a b"}`: 1e6}) {
		t.Errorf("got %v, %v", got, err)
	}
	_, err := Metric(status, "bytes")
	expectError(t, err, "no metric bytes")
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
