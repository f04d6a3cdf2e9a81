package app_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"go.uber.org/goleak"

	"outrider/integration/testkit/memnet"
	"outrider/integration/testkit/poll"
	"outrider/integration/testkit/program"
	"outrider/integration/testkit/scripttest"
	"outrider/scripting/record"
	"outrider/sidecar/app"
	"outrider/sidecar/config"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "8") // most tests wait
	if os.Getenv(asBackend) != "" {
		beBackend()
		return
	}
	if len(os.Args) == 2 && os.Args[1] == asApp {
		beApp()
		return
	}
	// A probe of memberlist outlasts its shutdown, and the clock of regexp2 its last match.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"),
		goleak.IgnoreAnyFunction("github.com/dlclark/regexp2/v2.runClock"))
}

// patience is the deadline of all polling.
const patience = poll.Timeout

// quick checks backends often.
const quick = "check: { type: tcp, interval: 50ms, timeout: 1s }"

// seldom checks backends at the start, and then only on request.
const seldom = "check: { type: tcp, interval: 1h, timeout: 1s }"

// sidecar is a running App with its log.
type sidecar struct {
	*app.App
	t    testing.TB
	file string // This is the configuration file.
	log  *logbook
	addr string // The first listener has this address.
	end  func() // It stops the sidecar and waits for it.

	client *http.Client // It is not shared, so its connections end with the test.
}

type option func(*app.Options)

// andOnOpen sets Options.OnOpen.
func andOnOpen(do func() error) option {
	return func(o *app.Options) {
		first := o.OnOpen
		o.OnOpen = func() error { return errors.Join(do(), first()) }
	}
}

// start runs a sidecar until the test ends. Unless the configuration says otherwise, it
// listens on any port and has no status or admin listener.
func start(t testing.TB, configuration string, options ...option) *sidecar {
	t.Helper()
	opened := make(chan struct{})
	serving := sync.OnceFunc(func() { close(opened) })
	onStart := func(o *app.Options) {
		o.OnOpen = func() error { return nil }
		o.OnStage = func(app.Stage) { serving() } // at OnOpen, a reload would still be refused
	}
	s := create(t, configuration, append([]option{onStart}, options...)...)
	s.run(opened)
	s.addr = s.Addresses()[0]
	return s
}

// create returns a sidecar that does not run yet.
func create(t testing.TB, configuration string, options ...option) *sidecar {
	t.Helper()
	s := &sidecar{t: t, file: filepath.Join(t.TempDir(), "outrider.yaml"), log: newLogbook(t)}
	s.client = &http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: 64, DialContext: memnet.Of(t).Dial}}
	t.Cleanup(s.client.CloseIdleConnections)
	s.write(configuration)
	c, err := s.load()
	if err != nil {
		t.Fatal(err)
	}
	o := app.Options{
		Log: s.log.logger, Environment: os.Environ(), Version: "under test", Load: s.load, Token: func(config.Admin) (app.Token, error) { return app.Token{Text: "open-sesame"}, nil },
	}
	if n := memnet.Of(t); n != nil {
		o.Dial, o.PollFiles = n.Dial, true
		o.Listen = func(_, address string) (net.Listener, error) { return n.Listen("tcp", address) }
	}
	for _, set := range options {
		set(&o)
	}
	if s.App, err = app.New(c, o); err != nil {
		t.Fatal(err)
	}
	s.SetHopTimeout(patience)
	return s
}

func (s *sidecar) run(opened <-chan struct{}) {
	s.t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	s.end = sync.OnceFunc(func() {
		stop()
		var killed *app.ExitError // on a busy machine, an app outlasts the short grace
		if err := <-ended; err != nil && !errors.As(err, &killed) {
			s.t.Errorf("Run: %v", err)
		}
	})
	s.t.Cleanup(s.end)
	s.t.Cleanup(s.client.CloseIdleConnections) // runs first: a stop waits for idle clients
	select {
	case <-opened:
	case err := <-ended:
		ended <- err
		s.t.Fatalf("the sidecar does not open: %v", err)
	}
}

// write replaces the configuration file.
func (s *sidecar) write(configuration string) {
	s.t.Helper()
	for key, value := range map[string]string{
		"listen": "127.0.0.1:0", "status": "{ listen: '' }", "admin": "{ listen: '' }", "shutdown": "{ grace: 1s }", "name": "test",
	} {
		if !strings.Contains("\n"+configuration, "\n"+key+":") {
			configuration += "\n" + key + ": " + value
		}
	}
	writeFile(s.t, s.file, configuration+"\n")
}

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	if err := program.Save(path, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

// text returns the configuration file.
func (s *sidecar) text() string {
	s.t.Helper()
	text, err := os.ReadFile(s.file)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

func (s *sidecar) load() (*config.Config, error) {
	return loadConfig(config.Source{File: s.file, Hostname: "test", AllowInvalidDates: true, Env: []string{"STAGE=beta", "BACKEND_TOKEN=env-secret"}})
}

// loadConfig is config.Load with scripttest.Timeout as the default of script.timeout. Only tests of the deadline
// set that key, and they are not parallel.
func loadConfig(source config.Source) (*config.Config, error) {
	c, err := config.Load(source)
	if err == nil && !c.IsSet("script.timeout") {
		c.Script.Timeout = scripttest.Timeout
	}
	return c, err
}

// awaitReady waits for the first round of checks.
func (s *sidecar) awaitReady() {
	s.t.Helper()
	eventually(s.t, "ready", func() bool { return s.Ready() == nil })
}

// awaitIdle waits until all requests are counted and their connections are back in the pool,
// which happens after the client has its response.
func (s *sidecar) awaitIdle() {
	s.t.Helper()
	eventually(s.t, "no active request", func() bool { return s.Status().Active == 0 })
}

// state returns the state of a backend.
func (s *sidecar) state(b *backend) string {
	for _, c := range s.Status().Clusters {
		for _, known := range c.Backends {
			if known.Address == b.addr {
				return known.State
			}
		}
	}
	return "unknown"
}

func (s *sidecar) awaitState(b *backend, state string) {
	s.t.Helper()
	eventually(s.t, b.name+" is "+state, func() bool { return s.state(b) == state })
}

// answer is a response as the client received it.
type answer struct {
	status int
	header http.Header
	body   string
}

// get sends a request on a new or reused connection.
func (s *sidecar) get(path string) answer {
	s.t.Helper()
	a, err := s.try(path)
	if err != nil {
		s.t.Fatalf("GET %s: %v", path, err)
	}
	return a
}

// try is get for goroutines other than the test's own.
func (s *sidecar) try(path string) (answer, error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+s.addr+path, http.NoBody)
	if err != nil {
		return answer{}, err
	}
	return s.do(request)
}

// do sends a request.
func (s *sidecar) do(request *http.Request) (answer, error) {
	response, err := s.client.Do(request)
	if err != nil {
		return answer{}, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	return answer{response.StatusCode, response.Header, string(body)}, err
}

// recorded returns the recorded decisions of the script, and the configuration to replay them with.
func (s *sidecar) recorded() ([]record.Entry, *config.Config) {
	s.t.Helper()
	var dump strings.Builder
	if err := s.WriteDecisions(&dump, ""); err != nil {
		s.t.Fatal(err)
	}
	entries, err := record.Parse(strings.NewReader(dump.String()))
	if err != nil {
		s.t.Fatal(err)
	}
	c, err := s.load()
	if err != nil {
		s.t.Fatal(err)
	}
	return entries, c
}

var eventually = poll.Until

// holdsFor checks repeatedly during span that holds returns true.
func holdsFor(t testing.TB, span time.Duration, what string, holds func() bool) {
	t.Helper()
	if poll.Within(span, func() bool { return !holds() }) {
		t.Errorf("not for %v: %s", span, what)
	}
}

// backend is a server that can stop and return at the same address. It responds with its name
// unless told otherwise.
type backend struct {
	t    testing.TB
	name string
	addr string

	handler atomic.Pointer[http.HandlerFunc]
	served  atomic.Int64 // It counts requests.

	server   *http.Server
	listener net.Listener
	tasks    sync.WaitGroup

	mu    sync.Mutex // It guards conns.
	conns int        // It counts all accepted connections.
}

func newBackend(t testing.TB, name string) *backend {
	t.Helper()
	ln, err := memnet.Of(t).Listen("tcp", program.FreeAddress(t)) // reserved: no other test gets it while the backend is down
	if err != nil {
		t.Fatal(err)
	}
	b := &backend{t: t, name: name, addr: ln.Addr().String()}
	b.does(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) })
	b.serve(ln)
	t.Cleanup(b.die)
	return b
}

func newBackends(t testing.TB, names ...string) []*backend {
	t.Helper()
	var all []*backend
	for _, name := range names {
		all = append(all, newBackend(t, name))
	}
	return all
}

func (b *backend) does(h http.HandlerFunc) { b.handler.Store(&h) }

func (b *backend) serve(ln net.Listener) {
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			b.served.Add(1)
			(*b.handler.Load())(w, r)
		}),
		ConnState: func(_ net.Conn, state http.ConnState) {
			switch state {
			case http.StateNew:
				b.tasks.Add(1)
			case http.StateClosed, http.StateHijacked:
				b.tasks.Done()
			case http.StateActive:
			}
		},
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.conns++
			return ctx
		},
	}
	b.server, b.listener = server, ln
	b.tasks.Go(func() { _ = server.Serve(ln) })
}

// die refuses connections from now on.
func (b *backend) die() {
	if b.server == nil {
		return
	}
	program.StopListening(b.listener)
	_ = b.server.Close()
	b.tasks.Wait()
	b.server = nil
}

func (b *backend) revive() {
	b.t.Helper()
	var ln net.Listener
	eventually(b.t, "its port is free again", func() (ok bool) {
		var err error
		ln, err = memnet.Of(b.t).Listen("tcp", b.addr)
		return err == nil
	})
	b.serve(ln)
}

// connections returns the number of connections accepted so far.
func (b *backend) connections() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.conns
}

// list formats backends as YAML.
func list(backends ...*backend) string {
	var all []string
	for _, b := range backends {
		all = append(all, fmt.Sprintf("%q", b.addr))
	}
	return "[" + strings.Join(all, ", ") + "]"
}

// twoClusters returns a configuration with the clusters one and two.
func twoClusters(one, two []*backend, also string) string {
	return fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    %s\n  two:\n    backends: %s\n    %s\n",
		list(one...), also, list(two...), also)
}

// logbook records the log of a sidecar.
type logbook struct {
	logger *logrus.Logger
	mu     sync.Mutex // It guards lines.
	lines  []line
}

type line struct {
	level   logrus.Level
	message string
	fields  logrus.Fields
}

func newLogbook(t testing.TB) *logbook {
	b := &logbook{logger: logrus.New()}
	b.logger.SetOutput(t.Output())
	b.logger.AddHook(b)
	return b
}

// Levels implements logrus.Hook.
func (*logbook) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements logrus.Hook.
func (b *logbook) Fire(e *logrus.Entry) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, line{e.Level, e.Message, e.Data})
	return nil
}

// all returns the lines whose message contains all parts.
func (b *logbook) all(parts ...string) []line {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.lines), func(l line) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(l.message, part) })
	})
}

// await waits for a line whose message contains all parts, and returns the first one.
func (b *logbook) await(t testing.TB, parts ...string) line {
	t.Helper()
	eventually(t, fmt.Sprintf("a line with %q", parts), func() bool { return len(b.all(parts...)) > 0 })
	return b.all(parts...)[0]
}

// startScript runs a sidecar with a script and waits until it is ready.
func startScript(t testing.TB, script, configuration string, options ...option) *sidecar {
	t.Helper()
	file := filepath.Join(t.TempDir(), "route.js")
	writeFile(t, file, script)
	s := start(t, withScript(configuration, file), options...)
	s.awaitReady()
	return s
}

// noGuard gives a script its fallback and its automatic rollback.
const noGuard = "script: { guard: false }\n"

// withScript adds script.file to a configuration.
func withScript(configuration, file string) string {
	if !strings.Contains(configuration, "script:") {
		return configuration + fmt.Sprintf("script: { file: %q }\n", file)
	}
	return strings.Replace(configuration, "script: {", fmt.Sprintf("script: { file: %q,", file), 1)
}

// overHTTP2 returns a client that speaks HTTP/2 in cleartext.
func overHTTP2(t testing.TB) *http.Client {
	t.Helper()
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	transport := &http.Transport{Protocols: protocols, DialContext: memnet.Of(t).Dial}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Timeout: patience, Transport: transport}
}
