package dashboard_test

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"outrider/integration/testkit/poll"
	"outrider/integration/testkit/program"
	"outrider/integration/testkit/scripttest"
)

var binary string // path of the real program

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	if os.Getenv(isApp) != "" {
		return serveApp()
	}
	return program.Main(m, &binary)
}

// isApp makes this program the app of a sidecar.
const isApp = "DASHBOARD_TEST_APP"

func serveApp() int {
	fmt.Fprintln(os.Stderr, http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), http.NotFoundHandler()))
	return 1
}

func chromium(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatalf("%v: make setup installs it", err)
	}
	return path
}

// backend is an app that can be stopped and restarted.
type backend struct {
	t        *testing.T
	address  string
	server   *http.Server
	listener net.Listener
	broken   atomic.Bool // every response has status 500
}

func newBackend(t *testing.T) *backend {
	t.Helper()
	b := &backend{t: t, address: program.FreeAddress(t)}
	b.begin()
	t.Cleanup(b.end)
	return b
}

func (b *backend) begin() {
	b.t.Helper()
	ln, err := net.Listen("tcp", b.address)
	if err != nil {
		b.t.Fatal(err)
	}
	b.listener, b.address = ln, ln.Addr().String()
	b.server = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/bad"), b.broken.Load():
			w.WriteHeader(http.StatusInternalServerError)
		case strings.HasSuffix(r.URL.Path, "/json"):
			fmt.Fprintf(w, `{"<b>port</b>": %q}`, b.address)
		case strings.HasSuffix(r.URL.Path, "/hang"):
			<-r.Context().Done()
		case strings.HasSuffix(r.URL.Path, "/slow"):
			time.Sleep(2 * time.Second)
		}
	})}
	go b.server.Serve(ln)
}

func (b *backend) end() {
	program.StopListening(b.listener)
	b.server.Close()
}

func newBackends(t *testing.T, n int) (all []*backend, list string) {
	t.Helper()
	var addresses []string
	for range n {
		b := newBackend(t)
		all, addresses = append(all, b), append(addresses, fmt.Sprintf("%q", b.address))
	}
	return all, "[" + strings.Join(addresses, ", ") + "]"
}

// quick makes health checks frequent, and patient enough for a busy machine.
const quick = "check: { type: tcp, interval: 500ms, timeout: 5s }"

// sidecar is a running instance of the real program.
type sidecar struct {
	tcpTo          string // the cluster, if the listener is one for TCP
	t              *testing.T
	folder, script string
	address, admin string
	listen         string // address of the admin listener
	gossip         string
	env            []string // further variables
	appFails       bool     // so the exit code is not 0
	told           program.Log
}

// start runs a sidecar. In the configuration, ADMIN and GOSSIP are replaced by addresses.
func start(t *testing.T, name, configuration, script string, prepare ...func(*sidecar)) *sidecar {
	t.Helper()
	if script != "" && !strings.Contains(configuration, "\nscript:") {
		configuration += "script: { file: route.js, guard: false }\n"
	}
	if !strings.Contains(configuration, "\nadmin:") {
		configuration += "\nadmin: { listen: ADMIN }\n"
	}
	s := &sidecar{t: t, folder: t.TempDir(), address: program.FreeAddress(t), admin: program.FreeAddress(t), gossip: program.FreeAddress(t)}
	s.script, s.listen = filepath.Join(s.folder, "route.js"), s.admin
	for _, do := range prepare {
		do(s)
	}
	if script != "" {
		s.write(script)
	}
	addresses := strings.NewReplacer("ADMIN", fmt.Sprintf("%q", s.listen), "GOSSIP", fmt.Sprintf("%q", s.gossip))
	listen := fmt.Sprintf("%q", s.address)
	if s.tcpTo != "" {
		listen = fmt.Sprintf("[{ name: db, address: %s, protocol: tcp, cluster: %s }]", listen, s.tcpTo)
	}
	s.put("outrider.yaml", fmt.Sprintf("name: %s\nlisten: %s\nstatus: { listen: '' }\nshutdown: { grace: 1s }\n", name, listen)+addresses.Replace(configuration))
	s.run()
	return s
}

// run starts the program and waits until it serves.
func (s *sidecar) run() {
	s.t.Helper()
	command := s.command("run")
	command.Stderr = &s.told
	process := program.Start(s.t, command)
	s.t.Cleanup(func() {
		if err := process.Stop(); (err != nil) != s.appFails {
			s.t.Errorf("the sidecar: %v", err)
		}
	})
	process.AwaitLog(s.t, "serving admin")
}

// command returns a command of the program that runs in the folder of the sidecar.
func (s *sidecar) command(args ...string) *exec.Cmd {
	command := exec.Command(binary, args...)
	command.Dir = s.folder
	// In CI, cassettes record nothing.
	command.Env = append(os.Environ(), "XDG_RUNTIME_DIR="+s.folder, "CI=", scripttest.TimeoutVariable)
	command.Env = append(command.Env, s.env...)
	return command
}

func (s *sidecar) write(script string) { s.put("route.js", script) }

func (s *sidecar) put(name, text string) {
	s.t.Helper()
	if err := program.Save(filepath.Join(s.folder, name), []byte(text)); err != nil {
		s.t.Fatal(err)
	}
}

// offLoopback binds the admin listener to an address that other hosts could reach.
func offLoopback(s *sidecar) {
	s.listen = s.admin[strings.LastIndex(s.admin, ":"):]
	s.put("token", "a-token\n")
}

// link returns a link to the dashboard.
func (s *sidecar) link() string {
	s.t.Helper()
	told, err := s.command("dashboard").CombinedOutput()
	if err != nil {
		s.t.Fatalf("outrider dashboard: %v\n%s", err, told)
	}
	return strings.TrimSpace(string(told))
}

// token returns the token of the sidecar, which only its user can read.
func (s *sidecar) token() string {
	s.t.Helper()
	found, err := filepath.Glob(filepath.Join(s.folder, "outrider", "admin-*.token"))
	if err != nil || len(found) != 1 {
		s.t.Fatalf("tokens %q: %v", found, err)
	}
	text, err := os.ReadFile(found[0])
	if err != nil {
		s.t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// ask sends a request with the path exactly as given, and waits for the response.
func (s *sidecar) ask(path string, fields ...string) {
	s.t.Helper()
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(poll.Timeout))
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: shop\r\nConnection: close\r\n%s\r\n", path, strings.Join(append(fields, ""), "\r\n"))
	var answer bytes.Buffer
	if _, err := answer.ReadFrom(conn); err != nil || !strings.HasPrefix(answer.String(), "HTTP/1.1 ") {
		s.t.Fatalf("%s is answered %q: %v", path, answer.String(), err)
	}
}

// askOn sends requests until the test ends.
func (s *sidecar) askOn(paths ...string) {
	done := make(chan struct{})
	var sending sync.WaitGroup
	sending.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-time.After(20 * time.Millisecond):
				response, err := http.Get("http://" + s.address + paths[i%len(paths)])
				if err == nil {
					response.Body.Close()
				}
			}
		}
	})
	s.t.Cleanup(func() {
		close(done)
		sending.Wait()
	})
}
