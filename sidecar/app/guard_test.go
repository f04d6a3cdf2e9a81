package app_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/admin"
)

const refusesAll = "function route() { return { respond: { status: 401 } }; }"

// with returns the configuration of startProject with further keys in the section script.
func (p *project) with(keys string) string {
	return strings.Replace(p.configuration("api0", p.first), " }", ", "+keys+" }", 1)
}

func (p *project) withoutScript() string {
	_, clusters, _ := strings.Cut(p.configuration("api0", p.first), "\n")
	return clusters
}

// expectStatus also checks why the configuration is refused; "" if it is not.
func (p *project) expectStatus(status int, refusal string) {
	p.t.Helper()
	pass(noticed)
	if got, why := p.get("/").status, p.Status().Config.Refused; got != status || (why == "") != (refusal == "") || !strings.Contains(why, refusal) {
		p.t.Errorf("got %d and the refusal %q, want %d and %q", got, why, status, refusal)
	}
}

func startWithoutScript(t *testing.T) *project {
	p := startProject(t, routeTo("api0"))
	p.write(noGuard + p.withoutScript())
	p.expectStatus(http.StatusOK, "")
	return p
}

func TestFirstScriptPassesTheChecksOfAnyOther(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		p := startWithoutScript(t)
		writeFile(t, p.script, "function route(req) { return req.header('x') ? 'api0' : null; }")
		p.write(p.configuration("api0", p.first))
		p.expectStatus(http.StatusOK, "every request fails here")
		writeFile(t, filepath.Join(filepath.Dir(p.script), "route.test.yaml"), "- { request: GET /, expect: { respond: 401 } }")
		writeFile(t, p.script, routeTo("api0"))
		p.expectStatus(http.StatusOK, "1 of 1 test failed")
		writeFile(t, p.script, refusesAll)
		p.expectStatus(http.StatusUnauthorized, "")
	})
}

func TestFirstScriptWaitsForItsTurn(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		p := startWithoutScript(t)
		writeFile(t, p.script, refusesAll)
		p.write(p.with("stagger: 1m"))
		if err := p.Reload(t.Context(), admin.Automatic); err != nil {
			t.Fatalf("waiting is reported as an error: %v", err)
		}
		if s := p.Status(); !strings.Contains(s.Config.Waiting, "waits for this sidecar's turn") {
			t.Errorf("the status is %+v", s.Config)
		}
		pass(time.Minute)
		p.expectStatus(http.StatusUnauthorized, "")
	})
}

func TestOnlyAnOperatorRestoresTheTimeWithoutAScript(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		p := startWithoutScript(t)
		writeFile(t, p.script, "function route(req) { return JSON.parse(req.path); }")
		p.write(p.with("on_error: fail"))
		for range 10 {
			p.expectStatus(http.StatusInternalServerError, "")
		}
		if !p.Status().Script.Failing {
			t.Error("the script is not reported as failing")
		}
		if err := p.Rollback(""); err != nil {
			t.Fatal(err)
		}
		p.write(p.with("record: 5"))
		p.expect("first", "", "rolled back")
		writeFile(t, p.script, refusesAll)
		p.expectStatus(http.StatusUnauthorized, "")
	})
}

func TestGuardDoesNotDisappearUnlessThatIsStated(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		p := startProject(t, refusesAll)
		p.write(p.withoutScript())
		p.expectStatus(http.StatusUnauthorized, "script.file is gone")
		p.write(noGuard + p.withoutScript())
		p.expectStatus(http.StatusOK, "")
	})
}

func TestNewListenerWaitsForARefusedScript(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		p := startProject(t, routeTo("api0"))
		listen := func(more string) {
			own := p.Status().Listeners[0]
			p.write(fmt.Sprintf("listen: [{ name: %s, address: '127.0.0.1:0' }, { address: '127.0.0.2:0', %s }]\n", own.Name, more) + p.configuration("api0", p.first))
		}
		writeFile(t, p.script, refusesAll+"{")
		listen("name: fixed, cluster: api0")
		p.expect("first", "", "SyntaxError")
		listen("name: public")
		p.expect("first", "the listener public (127.0.0.2:0) is new", "SyntaxError")
		writeFile(t, p.script, refusesAll)
		p.expectStatus(http.StatusUnauthorized, "")
	})
}

func TestListenersOfTheStartAreNotNew(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		p := &project{script: filepath.Join(t.TempDir(), "route.js"), first: newBackend(t, "first"), next: newBackend(t, "next")}
		writeFile(t, p.script, routeTo("api0"))
		p.sidecar = start(t, p.configuration("api0", p.first))
		writeFile(t, p.script, refusesAll+"{")
		p.write(p.configuration("api0", p.next))
		if err := p.Reload(t.Context(), admin.Manual); err == nil {
			t.Error("the script is accepted")
		}
		p.expect("next", "", "SyntaxError")
	})
}
