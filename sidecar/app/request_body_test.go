package app_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// front is a sidecar that compresses, and limits bodies to 200 kB. It holds 100 kB of them.
type front struct {
	*sidecar
	t      *testing.T
	client *http.Client
	dir    string // dir is the folder of the cluster site.
}

// withFront runs a test for each pair of protocols. The handler serves the cluster api.
func withFront(t *testing.T, decision string, handler http.HandlerFunc, test func(*testing.T, front)) {
	t.Helper()
	serve := func() string {
		server := httptest.NewUnstartedServer(handler)
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetHTTP1(true)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Start()
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	for _, protocol := range []string{"auto", "h2c"} {
		dir := t.TempDir()
		s := startScript(t, "function route(req, ctx) { return "+decision+"; }", fmt.Sprintf(`
listen: [{ address: "127.0.0.1:0", compress: true, max_body: 200000B }]
script: { body: 100000B }
clusters:
  site: { folder: %q }
  api: { backends: [%q], protocol: %s }
`, dir, serve(), protocol))
		t.Run("http1 to "+protocol, func(t *testing.T) { test(t, front{s, t, s.client, dir}) })
		t.Run("h2c to "+protocol, func(t *testing.T) { test(t, front{s, t, overHTTP2(t), dir}) })
	}
}

// open returns a response whose body is unread.
func (f front) open(method, path string, body io.Reader, header ...string) *http.Response {
	f.t.Helper()
	request, err := http.NewRequestWithContext(f.t.Context(), method, "http://"+f.addr+path, body)
	succeed(f.t, err)
	for i := 0; i < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}
	r, err := f.client.Do(request)
	succeed(f.t, err)
	f.t.Cleanup(func() { r.Body.Close() })
	return r
}

// want checks the status of a response, and that its body contains the text.
func (f front) want(r *http.Response, status int, text string) *http.Response {
	f.t.Helper()
	if got, err := io.ReadAll(r.Body); err != nil || r.StatusCode != status || !strings.Contains(string(got), text) {
		f.t.Errorf("%s: got %d, %.200q, %v; want %d, %.80q", r.Request.URL.Path, r.StatusCode, got, err, status, text)
	}
	return r
}

func declaredBody(size int) io.Reader { return strings.NewReader(randomText(size)) }
func chunkedBody(size int) io.Reader  { return io.MultiReader(declaredBody(size)) }

// reportLength responds with the declared length of an intact body.
func reportLength(w http.ResponseWriter, r *http.Request) {
	if body, err := io.ReadAll(r.Body); err == nil && string(body) == randomText(len(body)) {
		fmt.Fprintf(w, "read %d of %d.", len(body), r.ContentLength)
	}
}

func TestMaxBodyRefusesLongerBodiesWithTheHeadersOfTheDecision(t *testing.T) {
	t.Parallel()
	withFront(t, "{ cluster: 'api', responseHeaders: { 'Access-Control-Allow-Origin': '*' } }", func(_ http.ResponseWriter, r *http.Request) {
		if n, err := io.Copy(io.Discard, r.Body); max(n, r.ContentLength) > 200_000 || err == nil && n != 200_000 || err == nil && r.URL.Path != "/fits" {
			t.Errorf("the backend read %d of %d bytes, %v", n, r.ContentLength, err)
		}
	}, func(t *testing.T, f front) {
		for _, body := range []func(int) io.Reader{declaredBody, chunkedBody} {
			f.want(f.open("POST", "/fits", body(200_000)), 200, "")
			r := f.want(f.open("POST", "/", body(200_001)), 413, "200000 bytes (max_body)")
			if r.Header.Get("Access-Control-Allow-Origin") != "*" {
				t.Errorf("got %v", r.Header)
			}
		}
		if r := f.sendVerbatim(t, "PUT /", "Expect: 100-continue\r\nContent-Length: 200001\r\n"); r.StatusCode != 413 {
			t.Errorf("a client that asks first got %d", r.StatusCode)
		}
		if r := f.open("POST", "/", chunkedBody(200_001), "Content-Type", "application/grpc"); r.ProtoMajor == 2 && r.Header.Get("Grpc-Status") != "8" {
			t.Errorf("a gRPC call got %v", r.Header)
		}
	})
}

func TestTheKeysForBufferingReachTheProxy(t *testing.T) {
	t.Parallel()
	api := newBackend(t, "api")
	api.does(reportLength)
	s := startScript(t, "function route() { return { cluster: 'site', on: { 404: 'api' } }; }", fmt.Sprintf(`
state_dir: %q
limits: { disk_buffers: 1MiB }
script: { body: 1KiB }
clusters: { site: { folder: %q }, api: { buffer: true, backends: %s } }
`, t.TempDir(), t.TempDir(), list(api)))
	f := front{sidecar: s, t: t, client: s.client}
	f.want(f.open("POST", "/", chunkedBody(500_000)), 200, "read 500000 of 500000.")
	if r := f.sendVerbatim(t, "PUT /", "Content-Length: 2000000\r\n"); r.StatusCode != 413 {
		t.Errorf("a body above the budget got %d", r.StatusCode)
	}
}
