package app_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"outrider/integration/tools/poll"
)

// front is a sidecar that compresses, and limits bodies to 200 kB. It holds 100 kB of them.
type front struct {
	*sidecar
	t      *testing.T
	client *http.Client
	dir    string // of the cluster site
}

// withFront runs a test for each pair of protocols. The handler serves the clusters api and buffered.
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
script: { timeout: 10s, body: 100000B }
clusters:
  site: { folder: %q }
  api: { backends: [%q], protocol: %s }
  buffered: { backends: [%q], protocol: %[3]s, buffer: true }
`, dir, serve(), protocol, serve()))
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

func TestBufferGivesAChunkedBodyALength(t *testing.T) {
	t.Parallel()
	const decision = `({ '/after-folder': { cluster: 'site', on: { 404: 'buffered' } }, '/streamed': 'api',
		'/after-backend': { cluster: 'api', path: '/missing', on: { 404: { cluster: 'buffered', path: '/' } } } })[req.path] ?? 'buffered'`
	withFront(t, decision, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/missing" {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		reportLength(w, r)
	}, func(_ *testing.T, f front) {
		for _, path := range []string{"/", "/after-folder", "/after-backend"} {
			for _, size := range []int{0, 5, 100_000} {
				f.want(f.open("POST", path, chunkedBody(size)), 200, fmt.Sprintf("read %d of %[1]d.", size))
			}
			f.want(f.open("POST", path, chunkedBody(100_001)), 413, "(script.body), so cluster buffered cannot")
			f.want(f.open("POST", path, declaredBody(100_001)), 200, "read 100001 of 100001.")
		}
		f.want(f.open("POST", "/streamed", chunkedBody(5)), 200, "read 5 of -1.")
		if r := f.open("POST", "/", chunkedBody(5), "Content-Type", "application/grpc"); r.ProtoMajor == 2 {
			f.want(r, 200, "read 5 of -1.")
		}
	})
}

func TestBufferKeepsAnUnfinishedUploadFromTheBackend(t *testing.T) {
	t.Parallel()
	withFront(t, "'buffered'", func(http.ResponseWriter, *http.Request) { t.Error("the backend got the request") }, func(t *testing.T, f front) {
		c, err := net.Dial("tcp", f.addr)
		succeed(t, err)
		defer c.Close()
		c.SetDeadline(time.Now().Add(patience))
		io.WriteString(c, "PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n")
		if line, err := bufio.NewReader(c).ReadString('\n'); !strings.Contains(line, "100 Continue") {
			t.Errorf("got %q, %v", line, err)
		}
	})
}

func TestBufferStreamsADeclaredBodyIfMemoryIsShort(t *testing.T) {
	t.Parallel()
	api := newBackend(t, "api")
	api.does(reportLength)
	s := startScript(t, "function route() { return 'api'; }", "limits: { buffers: 2MiB }\nclusters: { api: { buffer: true, backends: "+list(api)+" } }\n")
	if _, got := s.call(t, s.client, "POST", "/", randomText(1_000_000)); got != "read 1000000 of 1000000." {
		t.Error(got)
	}
}

func TestAChunkedBodyCanUseAllMemoryForBodiesAndNoMore(t *testing.T) {
	t.Parallel()
	api := newBackend(t, "api")
	api.does(reportLength)
	upload := func(size, status int, text string) {
		s := startScript(t, "function route() { return 'api'; }", "limits: { buffers: 2MiB }\nclusters: { api: { buffer: true, backends: "+list(api)+" } }\n")
		f := front{sidecar: s, t: t, client: s.client}
		f.want(f.open("POST", "/", chunkedBody(size)), status, text)
	}
	upload(524_288, 200, "read 524288 of 524288.")
	upload(524_289, 413, "524288 bytes (a quarter of limits.buffers)")
}

func TestBufferLeavesTheCopyForAMirrorIntact(t *testing.T) {
	t.Parallel()
	var intact atomic.Int32
	withFront(t, "{ cluster: 'buffered', mirror: 'api' }", func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil && string(body) == randomText(500) {
			intact.Add(1)
		}
	}, func(t *testing.T, f front) {
		f.want(f.open("POST", "/", chunkedBody(500)), 200, "")
		poll.Until(t, "both clusters have the body", func() bool { return intact.CompareAndSwap(2, 0) })
	})
}
