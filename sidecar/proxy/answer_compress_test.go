package proxy_test

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/source/folder"
	"outrider/sidecar/proxy"
)

// compressing is a sidecar that compresses, with a client. The client asks for gzip and decodes it, unless a
// request has Accept-Encoding or Range.
type compressing struct {
	*sidecar
	t      *testing.T
	client *http.Client
	// file is the file that a folder serves as /file.txt.
	file string
}

// withCompression runs a test for each pair of protocols.
func withCompression(t *testing.T, handler http.HandlerFunc, test func(*testing.T, compressing)) {
	for _, versions := range [][2]int{{1, 1}, {1, 2}, {2, 1}, {2, 2}} {
		t.Run(fmt.Sprintf("HTTP%d to HTTP%d", versions[0], versions[1]), func(t *testing.T) {
			if versions[1] == 2 {
				backend, _ := newHTTP2Server(t, handler)
				test(t, newCompressing(t, versions[0], at(backend), speaking(cluster.HTTP2)))
				return
			}
			backend := httptest.NewServer(handler)
			t.Cleanup(backend.Close)
			test(t, newCompressing(t, versions[0], at(addressOf(backend))))
		})
	}
}

func newCompressing(t *testing.T, clientVersion int, options ...option) compressing {
	dir, s := t.TempDir(), newSidecar(t, options...)
	site := newCluster("site", cluster.Policy{Folder: &folder.Folder{Dir: dir}, Response: never, StreamIdle: never})
	settings := s.listener.Settings()
	settings.Compress, settings.Router = true, asked{route: func(r *proxy.Request) (d proxy.Decision) {
		if d.Cluster = s.cluster; r.Path() == "/file.txt" {
			d.Cluster = site
		}
		switch r.RawQuery() {
		case "exempt":
			d.ResponseHeaders = []proxy.HeaderEdit{{Name: "Cache-Control", Values: []string{"no-transform"}}}
		case "cut":
			d.Inject = &proxy.Injection{Cut: 1000}
		case "ask":
			response, _ := r.Ask(s.cluster, proxy.Question{Method: "GET", Target: "/", Header: [][2]string{{"Accept-Encoding", "gzip"}}})
			_, body, _ := strings.Cut(string(response), "\r\n\r\n")
			d.Respond = &proxy.Respond{Status: 200, Body: body}
		}
		return d
	}}
	s.listener.Set(settings)
	client := &http.Client{Transport: &http.Transport{DialContext: dialling("http/1.1")}}
	if clientVersion == 2 {
		client = newHTTP2Client(t)
		client.Transport.(*http.Transport).DisableCompression = false
	}
	client.Timeout = patience
	t.Cleanup(client.CloseIdleConnections)
	return compressing{s, t, client, dir + "/file.txt"}
}

func (f compressing) publish(text string) {
	if err := os.WriteFile(f.file, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// open returns a response whose body is unread.
func (f compressing) open(method, path string, header ...string) *http.Response {
	f.t.Helper()
	request := newRequest2(f.t, method, "http://"+f.addr+path, nil)
	for i := 0; i < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}
	r, err := f.client.Do(request)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { r.Body.Close() })
	return r
}

// want checks the status of a response, and its body unless text is empty.
func (f compressing) want(r *http.Response, status int, text string) *http.Response {
	f.t.Helper()
	if got, err := io.ReadAll(r.Body); err != nil || r.StatusCode != status || text != "" && string(got) != text {
		f.t.Errorf("%s: got %d, %.80q, %v; want %d, %.80q", r.Request.URL, r.StatusCode, got, err, status, text)
	}
	return r
}

// hexText returns text of words that repeat, which a higher level compresses better.
func hexText(size int) string {
	var words [3000]byte
	source := rand.NewChaCha8([32]byte{})
	source.Read(words[:])
	var text []byte
	for len(text) < size {
		text = hex.AppendEncode(text, words[source.Uint64()%1000*3:][:3])
	}
	return string(text[:size])
}

func TestCompressionKeepsConditionsAndRangesRight(t *testing.T) {
	t.Parallel()
	text := hexText(300_000) // long enough for splice and sendfile
	withCompression(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "a.txt", time.Time{}, strings.NewReader(text))
	}, func(t *testing.T, f compressing) {
		f.publish(text)
		var tag string
		for _, path := range []string{"/file.txt", "/"} {
			plain := f.want(f.open("GET", path, "Accept-Encoding", "gzip;q=0, br"), 200, text)
			encoded := f.want(f.open("GET", path), 200, text)
			if tag = encoded.Header.Get("ETag"); !encoded.Uncompressed || tag == plain.Header.Get("ETag") {
				t.Errorf("%s is not compressed, or keeps its tag: %v", path, encoded.Header)
			}
			for _, r := range []*http.Response{plain, encoded} {
				again := f.want(f.open("GET", path, "If-None-Match", r.Header.Get("ETag")), 304, "")
				if again.Header.Get("ETag") != r.Header.Get("ETag") || r.Header.Get("Vary") != "Accept-Encoding" {
					t.Errorf("%s: got %v, then %v", path, r.Header, again.Header)
				}
			}
			f.want(f.open("GET", path, "If-None-Match", tag, "Accept-Encoding", "identity"), 200, text)
			for _, r := range []*http.Response{
				f.want(f.open("GET", path, "Range", "bytes=9-", "Accept-Encoding", "gzip"), 206, text[9:]),
				f.want(f.open("GET", path, "If-None-Match", plain.Header.Get("ETag"), "Accept-Encoding", "identity"), 304, ""),
			} {
				want := "Accept-Encoding"
				if path == "/" && r.StatusCode == http.StatusNotModified { // the backend's has no Vary to extend
					want = ""
				}
				if r.Header.Get("Vary") != want {
					t.Errorf("%s: the %d has %v", path, r.StatusCode, r.Header)
				}
			}
			f.want(f.open("GET", path, "Range", "bytes=9-", "If-Range", tag), 200, text)
			f.want(f.open("GET", path, "Range", "bytes=9-", "If-Match", tag), 412, "")
			if r := f.open("HEAD", path, "Accept-Encoding", "gzip"); r.ContentLength != int64(len(text)) {
				t.Errorf("HEAD %s: got %v", path, r.Header)
			}
		}
		f.want(f.open("PUT", "/", "If-Match", tag), 200, "")
		f.want(f.open("PUT", "/", "If-Match", strings.Replace(tag, "1", "0", 1)), 412, "")
		stripped := strings.Replace(tag, "-gzip", "", 1) // as by the sync client of Nextcloud
		f.want(f.open("PUT", "/", "If-Match", stripped), 200, "")
		f.want(f.open("PUT", "/", "If-Match", strings.Replace(stripped, "1", "0", 1)), 412, "")
	})
}

func TestA304ForAFileThatIsNeverCompressedHasNoVary(t *testing.T) {
	t.Parallel()
	f := newCompressing(t, 1)
	f.publish("too short")
	tag := f.want(f.open("GET", "/file.txt"), 200, "").Header.Get("ETag")
	if r := f.want(f.open("GET", "/file.txt", "If-None-Match", tag, "Accept-Encoding", "identity"), 304, ""); r.Header.Get("Vary") != "" {
		t.Errorf("got %v", r.Header)
	}
}

func TestCompressionDelaysNoStreamAndKeepsItsEnd(t *testing.T) {
	t.Parallel()
	received := make(chan struct{}, 1)
	withCompression(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text"+r.URL.Path)
		w.Header().Set("Trailer", "X-Lines")
		for range 3 {
			io.WriteString(w, "line\n")
			http.NewResponseController(w).Flush()
			select {
			case <-received:
			case <-r.Context().Done():
			}
		}
		if w.Header().Set("X-Lines", "3"); r.URL.Path == "/truncated" {
			panic(http.ErrAbortHandler)
		}
	}, func(t *testing.T, f compressing) {
		for path, compressed := range map[string]bool{"/plain": true, "/truncated": true, "/event-stream": false} {
			r := f.open("GET", path, "TE", "trailers")
			lines := bufio.NewReader(r.Body)
			for range 3 {
				if line, err := lines.ReadString('\n'); line != "line\n" || r.Uncompressed != compressed {
					t.Fatalf("%s: got %q, %v, compressed: %t", path, line, err, r.Uncompressed)
				}
				received <- struct{}{}
			}
			_, err := io.ReadAll(lines)
			if (err != nil) != (path == "/truncated") || os.IsTimeout(err) || err == nil && r.Trailer.Get("X-Lines") != "3" {
				t.Errorf("%s ends with %v and the trailer %v", path, err, r.Trailer)
			}
		}
	})
}

func TestCompressionLeavesShortAndExemptResponsesAndSubrequestsAlone(t *testing.T) {
	t.Parallel()
	texts := map[string]string{"/": hexText(1024), "/short": hexText(1023), "/?exempt": hexText(1024), "/?ask": hexText(1024)}
	withCompression(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, texts[r.RequestURI]) }, func(t *testing.T, f compressing) {
		for path, text := range texts {
			if r := f.want(f.open("GET", path), 200, text); r.Uncompressed != (path == "/") {
				t.Errorf("%s: compressed: %t", path, r.Uncompressed)
			}
		}
	})
}

func TestAnInvalidBodyReturnsTheMemoryOfItsBatch(t *testing.T) {
	t.Parallel()
	f := newCompressing(t, 1, to(newUpstream(t, answers("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\nzz\r\n"))))
	f.want(f.open("GET", "/", "Connection", "close"), 502, "")
	until(t, "all memory to be given back", func() bool { return f.Buffered() == 0 })
}

func TestACachedFileIsSmallerAndOtherwiseTheSame(t *testing.T) {
	t.Parallel()
	sites := map[compressing]string{}
	for _, size := range []int{3000, 30_000, 600_000} { // all files age during the same second
		for _, version := range []int{1, 2} {
			f := newCompressing(t, version)
			sites[f] = hexText(size)
			f.publish(sites[f])
		}
	}
	for f, text := range sites {
		first := f.awaitCached()
		cached := f.want(f.open("GET", "/file.txt", "Accept-Encoding", "gzip"), 200, "").Header
		if cached["Date"] = first["Date"]; fmt.Sprint(cached) != fmt.Sprint(first) {
			t.Errorf("the header was %v, and is now %v", first, cached)
		}
		f.want(f.open("GET", "/file.txt"), 200, text)
		f.want(f.open("GET", "/file.txt", "If-None-Match", first.Get("ETag")), 304, "")
		f.want(f.open("GET", "/file.txt", "Accept-Encoding", "identity"), 200, text)
		f.want(f.open("GET", "/file.txt?exempt", "Accept-Encoding", "gzip"), 200, text)
		f.want(f.open("GET", "/file.txt", "Accept-Encoding", "gzip", "Range", "bytes=0-"), 206, text)
		if got, err := io.ReadAll(f.open("GET", "/file.txt?cut").Body); err == nil || string(got) != text[:1000] {
			t.Errorf("a response that is cut has %d bytes, and ends with %v", len(got), err)
		}
		f.open("GET", "/file.txt").Body.Close()

		f.publish(strings.ToUpper(text))
		f.want(f.open("GET", "/file.txt"), 200, strings.ToUpper(text))

		smallest := usualSettings()
		smallest.Limits.Memory = 1
		f.Set(&smallest)
		until(t, "a lower limit to empty the cache", func() bool {
			f.client.CloseIdleConnections()
			return f.Buffered() == 0
		})
	}
}

// awaitCached requests the file until its response becomes smaller, and returns the first header.
func (f compressing) awaitCached() http.Header {
	first := f.open("GET", "/file.txt", "Accept-Encoding", "gzip")
	streamed, _ := io.Copy(io.Discard, first.Body)
	until(f.t, "a smaller response", func() bool {
		size, err := io.Copy(io.Discard, f.open("GET", "/file.txt", "Accept-Encoding", "gzip").Body)
		return err == nil && size < streamed
	})
	return first.Header
}
