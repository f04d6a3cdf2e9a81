//go:build unix

package app_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// asBackend makes the test binary run as a backend.
const asBackend = "OUTRIDER_TEST_AS_BACKEND"

// beBackend serves until stdin is closed, and prints its address.
func beBackend() {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	fmt.Println(ln.Addr())
	go func() {
		_ = http.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "process") }))
	}()
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// process runs a backend in its own process.
func process(t *testing.T) (p *os.Process, addr string) {
	t.Helper()
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), asBackend+"=1")
	in, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = command.Process.Signal(syscall.SIGCONT)
		_ = in.Close()
		_ = command.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return command.Process, strings.TrimSpace(line)
}

// The kernel accepts connections for a stopped process, so a check that only connects
// succeeds.
func TestAStoppedProcessLeavesAfterFiveClientErrorsAndComesBack(t *testing.T) {
	t.Parallel()
	p, addr := process(t)
	other := newBackends(t, "other")[0]
	s := start(t, fmt.Sprintf(`clusters:
  one:
    backends: [%q, %q]
    check: { type: tcp, interval: 50ms }
    timeouts: { response: 500ms }
    passive: { for: 500ms, window: 1h }
`, addr, other.addr))
	s.awaitReady()
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	s.failFiveTimes(&backend{name: "the process", addr: addr})
	s.log.await(t, addr+" out: failed 5 times in 1h0m0s: timeout")
	if err := p.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it is back", func() bool { return s.get("/").body == "process" })
}
