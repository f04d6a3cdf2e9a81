//go:build unix

package app_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"outrider/sidecar/health/check"
)

// handleCheckedPages adds the app's pages for health checks.
func handleCheckedPages(mux *http.ServeMux) {
	mux.HandleFunc("/page", func(w http.ResponseWriter, r *http.Request) {
		size, _ := strconv.Atoi(r.FormValue("size"))
		fmt.Fprint(w, strings.Repeat("x", size))
	})
	mux.HandleFunc("/status", func(w http.ResponseWriter, r *http.Request) {
		if text, _ := os.ReadFile(r.FormValue("in")); len(text) > 0 {
			status, _ := strconv.Atoi(string(text))
			w.WriteHeader(status)
		}
	})
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintln(w, r.Header["X-Forwarded-For"], r.Header["X-Forwarded-Proto"], r.Header["X-Script"], r.Header["Authorization"], string(body))
	})
}

const shortIdle = "idle: 50ms, "

// probe sends a request as Kubernetes' probes do, with further names and values of fields.
func (s *sidecar) probe(method, path, body string, fields ...string) answer {
	s.t.Helper()
	r, _ := http.NewRequest(method, "http://"+s.addr+path, strings.NewReader(body))
	r.Header.Set("User-Agent", "kube-probe/1.33")
	for i := 0; i < len(fields); i += 2 {
		r.Header.Set(fields[i], fields[i+1])
	}
	a, err := s.do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	return a
}

func (a answer) isKept() bool { return strings.Contains(a.header.Get("Proxy-Status"), "answered here") }

// awaitKept repeats a check until the app sleeps and the sidecar answers it.
func (s *sidecar) awaitKept(path string, fields ...string) (a answer) {
	s.t.Helper()
	eventually(s.t, "a kept answer for "+path, func() bool {
		state, _ := s.appState()
		a = s.probe("GET", path, "", fields...)
		return state == "asleep" && a.isKept()
	})
	return a
}

func TestTheScriptAndCompressionApplyToChecksOfASleepingApp(t *testing.T) {
	t.Parallel()
	s := startScript(t, `function route(req) {
		if (req.path !== '/up') return { cluster: 'app', on: { 202: { respond: { status: 403 } } } };
		return { cluster: 'app', path: '/echo', requestHeaders: { 'X-Script': 'in', 'X-Id': req.id }, responseHeaders: { 'X-Script': 'out' } };
	}`, withApp(t, shortIdle)+"listen: [{ address: '127.0.0.1:0', compress: true }]\n")
	if a := s.awaitKept("/up"); a.body != "[127.0.0.1] [http] [in] [] \n" || a.header.Get("X-Script") != "out" {
		t.Errorf("with edits: %+v", a)
	}
	if a := s.awaitKept("/page?size=9000", "Accept-Encoding", "gzip"); a.header.Get("Content-Encoding") != "gzip" {
		t.Errorf("with compression: %v", a.header)
	}
	s.probe("GET", "/healthz", "")
	if a := s.awaitKept("/healthz"); a.status != http.StatusForbidden {
		t.Errorf("with a reaction: %+v", a)
	}
}

func TestVisitorsOfAListedPathAlwaysReachTheApp(t *testing.T) {
	t.Parallel()
	s := start(t, withApp(t, shortIdle+"checks: [/echo]"))
	for _, r := range [][]string{
		{"POST", "/echo", ""}, {"GET", "/echo", "tea"}, {"GET", "/echo", "", "Cookie", "ann"}, {"GET", "/echo", "", "Upgrade-Insecure-Requests", "1"},
		{"GET", "/echo", "", "Connection", "Upgrade", "Upgrade", "websocket"},
		{"GET", "/unlisted", "", "Authorization", "Bearer good"}, {"POST", "/grpc.health.v1.Health/Check", ""},
	} {
		s.probe(r[0], r[1], r[2], r[3:]...)
		s.awaitKept("/echo")
		if a := s.probe(r[0], r[1], r[2], r[3:]...); a.isKept() || a.status != http.StatusOK {
			t.Errorf("%q got %+v", r, a)
		}
	}
}

func TestChecksOfAListedPathDifferOnlyInSomeFields(t *testing.T) {
	t.Parallel()
	s := start(t, withApp(t, shortIdle+"checks: [/echo]")+"trusted_proxies: [127.0.0.1]\n")
	for name, same := range map[string]bool{
		"X-Probe-Id": true, "X-Forwarded-For": true, "Authorization": false, "User-Agent": false, "Accept-Encoding": false, "X-Forwarded-Proto": false,
	} {
		s.awaitKept("/echo")
		if a := s.probe("GET", "/echo", "", name, "https"); a.isKept() != same {
			t.Errorf("with another %s: %+v", name, a)
		}
	}
}

func TestAnAppSleepsBesideProbesABalancerAndThirtyPeers(t *testing.T) {
	t.Parallel()
	s := start(t, withApp(t, shortIdle))
	agents := []string{"kube-probe/1.33", "ELB-HealthChecker/2.0"}
	for range 30 {
		agents = append(agents, "outrider-check")
	}
	eventually(t, "all have kept answers", func() bool {
		all := true
		for i, agent := range agents {
			a := s.probe("GET", "/page?size=100000", "", "User-Agent", agent, "X-Host", strconv.Itoa(i))
			if all = all && a.isKept(); len(a.body) != 100000 {
				t.Fatalf("%s got %d with %d bytes", agent, a.status, len(a.body))
			}
		}
		return all
	})
	s.awaitApp("asleep")
}

func TestAnswersThatExceedTheRoomComeFromTheApp(t *testing.T) {
	t.Parallel()
	for _, sizes := range [][]int{{1<<20 + 1}, {1 << 20, 1<<20 - 1}} {
		s := start(t, withApp(t, shortIdle))
		askAll := func() (kept int) {
			for _, size := range sizes {
				a := s.probe("GET", fmt.Sprint("/page?size=", size), "")
				if len(a.body) != size {
					t.Errorf("%d of %d bytes", len(a.body), size)
				}
				if a.isKept() {
					kept++
				}
			}
			return kept
		}
		askAll()
		s.log.await(t, "too large to keep")
		s.awaitApp("asleep")
		if askAll() == len(sizes) {
			t.Errorf("all of %v are kept", sizes)
		}
	}
}

func TestAnAppThatHasRecoveredPassesItsBalancersCheckAgain(t *testing.T) {
	t.Parallel()
	for _, failure := range []int{http.StatusServiceUnavailable, http.StatusFound} {
		s, file := start(t, withApp(t, shortIdle)), t.TempDir()+"/status"
		s.awaitKept("/status?in=" + file)
		writeFile(t, file, strconv.Itoa(failure))
		s.get("/")
		if a := s.awaitKept("/status?in=" + file); a.status != failure {
			t.Errorf("during the outage: %+v", a)
		}
		writeFile(t, file, "")
		eventually(t, "the check passes", func() bool { return s.probe("GET", "/status?in="+file, "").status == http.StatusOK })
	}
}

func TestKeptAnswersLastWhileTheAppStartsAndTheLogNamesWhatWokeIt(t *testing.T) {
	t.Parallel()
	cold := t.TempDir() + "/cold"
	s := start(t, withApp(t, shortIdle+fmt.Sprintf("ready: [test, '!', -e, %q]", cold)))
	s.awaitKept("/healthz")
	writeFile(t, cold, "")
	defer s.send("DELETE /cart?token=secret", "User-Agent: shopper\r\n\r\n").Close()
	eventually(t, "a line with the request", func() bool {
		starts := s.log.all("the app is starting")
		f := starts[len(starts)-1].fields
		return f["method"] == "DELETE" && f["path"] == "/cart" && f["user_agent"] == "shopper" && f["hint"] == nil
	})
	if a := s.probe("GET", "/healthz", ""); a.body != "fine" || !a.isKept() {
		t.Errorf("during the start: %+v", a)
	}
	succeed(t, os.Remove(cold))
}

// keepAwake holds a request open until release is called.
func (s *sidecar) keepAwake(t *testing.T) (release func()) {
	t.Helper()
	stream, err := s.client.Get("http://" + s.addr + "/events") //nolint:bodyclose // release closes it
	succeed(t, err)
	return func() { _ = stream.Body.Close() }
}

func TestAnswersOfAnEarlierSleepAreNotUsedAgain(t *testing.T) {
	t.Parallel()
	s, file := start(t, withApp(t, shortIdle)), t.TempDir()+"/status"
	s.awaitKept("/status?in=" + file)
	defer s.keepAwake(t)()
	writeFile(t, file, "403")
	succeed(t, syscall.Kill(s.Status().App.PID, syscall.SIGTERM))
	s.awaitApp("asleep")
	if a := s.probe("GET", "/status?in="+file, ""); a.status != http.StatusForbidden {
		t.Errorf("%+v", a)
	}
}

func TestAnIdleAppThatIsDownIsRestartedAndStaysDownUntilItPasses(t *testing.T) {
	t.Parallel()
	file := t.TempDir() + "/status"
	s := startScript(t, `function route(req) { return req.path === '/list' ? ['app', 'spare'] : 'app'; }`, withApp(t, shortIdle+"start: 1h")+fmt.Sprintf(`clusters:
  app: { on_all_down: fail, check: { type: http, path: "/status?in=%s", interval: 50ms, timeout: 1m } }
  spare: { backends: %s }
`, file, list(newBackend(t, "spare"))))
	s.awaitKept("/healthz")
	release := s.keepAwake(t)
	writeFile(t, file, "503")
	eventually(t, "the spare takes over", func() bool { return s.get("/list").body == "spare" })
	release()
	s.awaitApp("starting")
	if listed, check := s.get("/list"), s.probe("GET", "/healthz", ""); listed.body != "spare" || check.status != http.StatusServiceUnavailable {
		t.Errorf("during the restart: %+v and %+v", listed, check)
	}
	if (check.GRPC{}).Check(t.Context(), mustParse(t, s.addr)) == nil {
		t.Error("a check by gRPC passes")
	}
	writeFile(t, file, "")
	s.awaitApp("asleep")
	if a := s.get("/list"); a.status != http.StatusOK || a.body == "spare" {
		t.Errorf("after the outage: %+v", a)
	}
}

func TestAnIdleAppThatIsDownAndIgnoresItsStopSignalIsRestarted(t *testing.T) {
	t.Parallel()
	file := t.TempDir() + "/status"
	s := start(t, withWrappedApp(t, `trap "" TERM; "$@"; exec sleep 1000`, shortIdle+"start: 1h")+
		fmt.Sprintf("shutdown: { grace: 1ms }\nclusters: { app: { check: { type: http, path: '/status?in=%s', interval: 50ms, timeout: 1m } } }\n", file))
	stream := openStreamOfRunningApp(t, s)
	writeFile(t, file, "503")
	eventually(t, "the app is down", func() bool { return s.Status().Clusters[0].Backends[0].State == "down" })
	_ = stream.Close()
	s.awaitApp("starting")
}

// withWrappedApp is withApp for a shell script that runs the app as "$@".
func withWrappedApp(t *testing.T, script, more string) string {
	t.Helper()
	return strings.Replace(withApp(t, more), "command: [", fmt.Sprintf("command: [sh, -c, %q, sh, ", script), 1)
}

func TestAnAppThatClosesItsPortLongBeforeItQuitsSleeps(t *testing.T) {
	t.Parallel()
	done := t.TempDir() + "/done"
	s := start(t, withWrappedApp(t, `"$@"; until test -e `+done+`; do sleep 0.01; done`, "idle: 1h"))
	health := func() string { return s.Status().Clusters[0].Backends[0].State }
	s.probe("POST", "/exit?code=0", "")
	eventually(t, "the app is down", func() bool { return health() == "down" })
	writeFile(t, done, "")
	s.awaitApp("asleep")
	eventually(t, "the app is up", func() bool { return health() == "up" })
}

func TestAnAppThatDoesNotWakeUpIsDownUntilItStarts(t *testing.T) {
	t.Parallel()
	outage := t.TempDir() + "/outage"
	s := startScript(t, `function route() { return ['app', 'spare']; }`,
		withWrappedApp(t, `test ! -e `+outage+` && exec "$@"`, shortIdle)+"clusters: { spare: { backends: "+list(newBackend(t, "spare"))+" } }\n")
	s.awaitApp("asleep")
	writeFile(t, outage, "")
	s.send("GET /", "\r\n")
	s.log.await(t, "could not be started")
	if a := s.get("/"); a.body != "spare" {
		t.Errorf("after a failed start: %+v", a)
	}
	succeed(t, os.Remove(outage))
	eventually(t, "the app serves", func() bool { a := s.get("/"); return a.status == http.StatusOK && a.body != "spare" })
}

func TestTheLogNamesAMonitorWhoseChecksDifferEachTime(t *testing.T) {
	t.Parallel()
	const warning = "a monitor's health checks differ each time"
	s, n := start(t, withApp(t, shortIdle+"checks: [/echo]")), 0
	monitor := func() {
		n++
		s.probe("GET", "/echo?time="+strconv.Itoa(n), "", "User-Agent", "monitor")
	}
	s.awaitKept("/echo")
	monitor()
	eventually(t, "a start that names app.checks", func() bool {
		starts := s.log.all("the app is starting")
		f := starts[len(starts)-1].fields
		return f["user_agent"] == "monitor" && strings.Contains(fmt.Sprint(f["hint"]), "app.checks")
	})
	eventually(t, "the warning", func() bool {
		monitor()
		return len(s.log.all(warning)) > 0
	})
	monitor()
	if all := s.log.all(warning); len(all) != 1 || all[0].fields["path"] != "/echo" || all[0].fields["user_agent"] != "monitor" {
		t.Errorf("the warnings: %+v", all)
	}
}
