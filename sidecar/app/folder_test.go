package app_test

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"outrider/scripting/cases"
	"outrider/sidecar/admin"
	"outrider/sidecar/app"
)

// startSite runs a sidecar whose cluster site is the returned directory, and whose cluster api echoes bodies.
func startSite(t *testing.T, decision string) (s *sidecar, dir string) {
	t.Helper()
	dir = t.TempDir()
	succeed(t, os.Mkdir(dir+"/admin", 0o700))
	writeFile(t, dir+"/index.html", "home")
	writeFile(t, dir+"/admin/index.html", "secret")
	api := newBackend(t, "api")
	api.does(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "api got %s", body)
	})
	return startScript(t, "function route(req, ctx) { return "+decision+"; }", fmt.Sprintf("clusters: { site: { folder: %q }, api: { backends: %s } }\n", dir, list(api))), dir
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sendVerbatim sends a request line and fields that net/http would change.
func (s *sidecar) sendVerbatim(t *testing.T, line, fields string) *http.Response {
	t.Helper()
	c, err := net.Dial("tcp", s.addr)
	succeed(t, err)
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: a\r\n%s\r\n", line, fields)
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	succeed(t, err)
	return r
}

func randomText(size int) string {
	text := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(text)
	return string(text)
}

func TestAFolderSendsFilesAndRangesOfAnySize(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "'site'")
	for _, size := range []int{0, 1, 16 << 10, 8<<20 + 1} {
		text := randomText(size)
		writeFile(t, dir+"/file", text)
		for _, client := range []*http.Client{s.client, overHTTP2(t)} {
			if status, got := s.call(t, client, "GET", "/file", ""); status != 200 || got != text {
				t.Errorf("got %d with %d of %d bytes", status, len(got), size)
			}
			if size == 0 {
				continue
			}
			if status, got := s.call(t, client, "GET", "/file", "", "Range", fmt.Sprintf("bytes=%d-%d", size/3, size/2)); status != 206 || got != text[size/3:size/2+1] {
				t.Errorf("a range of %d bytes: got %d with %d bytes", size, status, len(got))
			}
		}
	}
}

func TestNoSpellingPassesTheGuardOfAFolder(t *testing.T) {
	t.Parallel()
	s, _ := startSite(t, "req.path.startsWith('/admin/') ? { respond: { status: 403 } } : 'site'")
	for _, path := range []string{"/admin/", "/admin", "/admin%2Findex.html", "//admin/", "/./admin/", "/x/../admin/", "/%2e/admin/", "/%61dmin/", `/admin\index.html`} {
		if r := s.sendVerbatim(t, "GET "+path, ""); r.StatusCode == 200 {
			t.Errorf("%s is served", path)
		}
	}
}

func TestTheRedirectOfAFolderKeepsARemovedPrefix(t *testing.T) {
	t.Parallel()
	s, _ := startSite(t, "{ cluster: 'site', path: req.path.slice('/static'.length) }")
	if got := s.get("/static/admin?a=1"); got.body != "secret" {
		t.Errorf("got %+v", got)
	}
}

func TestARequestThatAFolderLacksGoesOnWithItsWholeBody(t *testing.T) {
	t.Parallel()
	s, _ := startSite(t, "{ cluster: 'site', on: { 404: 'api' } }")
	for _, client := range []*http.Client{s.client, overHTTP2(t)} {
		for _, body := range []string{"", "short", randomText(3 << 20)} {
			if status, got := s.call(t, client, "POST", "/orders", body); got != "api got "+body {
				t.Errorf("%d bytes: got %d, %.80q", len(body), status, got)
			}
		}
	}
}

func TestAFolderDoesNotWaitForABodyThatItRefuses(t *testing.T) {
	t.Parallel()
	s, _ := startSite(t, "'site'")
	if r := s.sendVerbatim(t, "PUT /", "Expect: 100-continue\r\nContent-Length: 5\r\n"); r.StatusCode != 405 || !r.Close {
		t.Errorf("got %+v", r)
	}
}

func TestAFileThatShrinksInAFolderAbortsItsResponse(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "'site'")
	succeed(t, os.Truncate(dir+"/index.html", 1<<30))
	r := s.sendVerbatim(t, "GET /", "")
	succeed(t, os.Truncate(dir+"/index.html", 0))
	if n, err := io.Copy(io.Discard, r.Body); err == nil || os.IsTimeout(err) {
		t.Errorf("got %d bytes and %v", n, err)
	}
	if got := fmt.Sprint(s.log.await(t, "a folder cannot serve a file")); !strings.Contains(got, "the file became shorter") {
		t.Errorf("the log says %s", got)
	}
}

func TestALinkOutOfAFolderIsLoggedWithAdvice(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "'site'")
	succeed(t, os.Symlink(s.file, dir+"/link"))
	if got := s.get("/link"); got.status != 404 {
		t.Errorf("got %+v", got)
	}
	if got := fmt.Sprint(s.log.await(t, "a folder cannot serve a file")); !strings.Contains(got, "a link is absolute or leads out of the folder") {
		t.Errorf("the log says %s", got)
	}
}

func TestAFolderWithholdsPHPAndLogsWhy(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "'site'")
	writeFile(t, dir+"/settings.php", "<?php")
	if got := s.get("/settings.php"); got.status != 404 {
		t.Errorf("got %+v", got)
	}
	if got := fmt.Sprint(s.log.await(t, "a folder cannot serve a file")); !strings.Contains(got, "add php: true") {
		t.Errorf("the log says %s", got)
	}
}

func TestStatusAndExplainDescribeAFolder(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "['site', 'api']")
	c, err := s.load()
	succeed(t, err)
	offline, err := app.Explain(c, app.Question{Spec: cases.RequestSpec{Line: "GET /"}})
	succeed(t, err)
	running, err := s.Explain(admin.ExplainRequest{Method: "GET", URL: "/"})
	succeed(t, err)
	if want := "answered from the folder " + dir; offline.Then != want || running.Then != want {
		t.Errorf("explain says %q, and in the sidecar %q", offline.Then, running.Then)
	}

	s.call(t, s.client, "GET", "/.env", "", "X-Request-Id", "hidden")
	s.awaitIdle()
	recorded, err := s.ExplainRecorded("hidden")
	succeed(t, err)
	if !strings.Contains(recorded.Then, dir+": 404") || !strings.Contains(recorded.Exchange.Detail, "begin with a dot") {
		t.Errorf("explain says %q, %+v", recorded.Then, recorded.Exchange)
	}

	if site := s.Status().Clusters[0]; site.Folder != dir || !site.NeedsNoBackend || site.Reason != "" {
		t.Errorf("got %+v", site)
	}
	succeed(t, os.RemoveAll(dir))
	eventually(t, "the status misses the directory", func() bool { return strings.Contains(s.Status().Clusters[0].Reason, "cannot read the folder") })
}

func TestAProvisionalTagLeavesCacheControlToTheScript(t *testing.T) {
	for edit, want := range map[string][2]string{
		"": {"no-cache", ""},
		"responseEdits: { default: { 'cache-control': 'private' } }":                {"private", "private"},
		"responseEdits: { ifStatus: 206, default: { 'Cache-Control': 'private' } }": {"no-cache", ""},
		"responseHeaders: { 'Cache-Control': 'no-store' }":                          {"no-store", "no-store"},
	} {
		t.Run(edit, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				time.Sleep(2 * 365 * 24 * time.Hour) // fake time begins in 2000, whose modification times do not count
				s, dir := startSite(t, "{ cluster: 'site', "+edit+" }")
				writeFile(t, dir+"/call.mp3", "hello")
				for i, age := range []time.Duration{0, time.Minute} {
					succeed(t, os.Chtimes(dir+"/call.mp3", time.Time{}, time.Now().Add(-age)))
					if a := s.get("/call.mp3"); a.body != "hello" || strings.Join(a.header["Cache-Control"], ", ") != want[i] {
						t.Errorf("at the age of %v: got %+v, want Cache-Control %q", age, a, want[i])
					}
				}
			})
		})
	}
}
