package app_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const faulty = `
function route(req) {
  const fault = {
    '/delay': { delay: 300, jitter: '10ms' }, '/rate': { rate: 1000 }, '/cut': { cut: 100 }, '/reset': { reset: true }, '/hang': { hang: true },
  }[req.path];
  return req.query.own ? { respond: { body: 'x'.repeat(300) }, fault } : { cluster: 'one', fault };
}
`

func TestAScriptCausesFailuresForTests(t *testing.T) {
	t.Parallel()
	one := newBackend(t, "one-a")
	one.does(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, strings.Repeat("x", 300)) })
	page, log := new(status), filepath.Join(t.TempDir(), "access.log")
	s := startScript(t, faulty, twoClusters([]*backend{one}, newBackends(t, "two-a"), seldom)+withStatus+"log: { access: { mode: all, file: '"+log+"' } }\n", page.option)
	for _, own := range []string{"", "?own=1"} {
		for protocol, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
			try := func(path string) (body string, took time.Duration, err error) {
				began := time.Now()
				response, err := client.Get("http://" + s.addr + path + own)
				if err != nil {
					return "", 0, err
				}
				defer func() { _ = response.Body.Close() }()
				text, err := io.ReadAll(response.Body)
				return string(text), time.Since(began), err
			}
			for path, least := range map[string]time.Duration{"/delay": 300 * time.Millisecond, "/rate": 200 * time.Millisecond} {
				if body, took, err := try(path); err != nil || len(body) != 300 || took < least {
					t.Errorf("%s%s, %s: %d bytes after %v, want 300 after at least %v: %v", path, own, protocol, len(body), took, least, err)
				}
			}
			if body, _, err := try("/cut"); err == nil || len(body) != 100 {
				t.Errorf("/cut%s, %s: %d bytes, %v", own, protocol, len(body), err)
			}
			if _, _, err := try("/reset"); err == nil || protocol == "HTTP/1.1" && !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("/reset%s, %s: %v", own, protocol, err)
			}
			if body, _, err := try("/"); err != nil || len(body) != 300 {
				t.Errorf("without a fault: %d bytes, %v", len(body), err)
			}
		}
	}
	page.awaitLines(t, `outrider_script_faults_total{kind="cut"} 4`, `outrider_script_faults_total{kind="delay"} 4`, `outrider_script_faults_total{kind="reset"} 4`)
	eventually(t, "the access log marks them", func() bool {
		text, err := os.ReadFile(log)
		return err == nil && strings.Contains(string(text), `"detail":"injected by the script: delay 300ms, jitter 10ms"`) && strings.Contains(string(text), "the script has injected a cut response")
	})
	for _, c := range s.Status().Clusters {
		if c.Name == "one" && (c.Usable != 1 || c.Backends[0].Failures != 0) {
			t.Errorf("they count against the backend: %+v", c)
		}
	}
}

func TestARequestThatHangsEndsWithItsClient(t *testing.T) {
	t.Parallel()
	s := startScript(t, faulty, twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom))
	w := dial(t, s)
	if _, err := io.WriteString(w.conn, "GET /hang HTTP/1.1\r\nHost: a\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it hangs", func() bool { return s.Status().Active == 1 })
	if a := s.get("/"); a.status != 200 {
		t.Errorf("another request got %d", a.status)
	}
	_ = w.conn.Close()
	eventually(t, "it has ended", func() bool { return s.Status().Active == 0 })
}
