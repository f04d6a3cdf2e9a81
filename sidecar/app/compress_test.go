package app_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

// The clients of these tests ask for gzip and decode it, unless a request has Accept-Encoding or Range.

func hexText(size int) string { return fmt.Sprintf("%x", randomText(size))[:size] }

func TestCompressionKeepsConditionsAndRangesRight(t *testing.T) {
	t.Parallel()
	text := hexText(300_000) // long enough for splice and sendfile
	withFront(t, "req.path === '/file.txt' ? 'site' : 'api'", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "a.txt", time.Time{}, strings.NewReader(text))
	}, func(t *testing.T, f front) {
		writeFile(t, f.dir+"/file.txt", text)
		var tag string
		for _, path := range []string{"/file.txt", "/"} {
			plain := f.want(f.open("GET", path, nil, "Accept-Encoding", "gzip;q=0, br"), 200, text)
			encoded := f.want(f.open("GET", path, nil), 200, text)
			if tag = encoded.Header.Get("ETag"); !encoded.Uncompressed || tag == plain.Header.Get("ETag") {
				t.Errorf("%s is not compressed, or keeps its tag: %v", path, encoded.Header)
			}
			for _, r := range []*http.Response{plain, encoded} {
				again := f.want(f.open("GET", path, nil, "If-None-Match", r.Header.Get("ETag")), 304, "")
				if again.Header.Get("ETag") != r.Header.Get("ETag") || r.Header.Get("Vary") != "Accept-Encoding" {
					t.Errorf("%s: got %v, then %v", path, r.Header, again.Header)
				}
			}
			f.want(f.open("GET", path, nil, "If-None-Match", tag, "Accept-Encoding", "identity"), 200, text)
			f.want(f.open("GET", path, nil, "Range", "bytes=9-", "Accept-Encoding", "gzip"), 206, text[9:])
			f.want(f.open("GET", path, nil, "Range", "bytes=9-", "If-Range", tag), 200, text)
			f.want(f.open("GET", path, nil, "Range", "bytes=9-", "If-Match", tag), 412, "")
			if r := f.open("HEAD", path, nil, "Accept-Encoding", "gzip"); r.ContentLength != int64(len(text)) {
				t.Errorf("HEAD %s: got %v", path, r.Header)
			}
		}
		f.want(f.open("PUT", "/", nil, "If-Match", tag), 200, "")
		f.want(f.open("PUT", "/", nil, "If-Match", strings.Replace(tag, "1", "0", 1)), 412, "")
	})
}

func TestCompressionDelaysNoStreamAndKeepsItsEnd(t *testing.T) {
	t.Parallel()
	received := make(chan struct{}, 1)
	withFront(t, "'api'", func(w http.ResponseWriter, r *http.Request) {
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
	}, func(t *testing.T, f front) {
		for path, compressed := range map[string]bool{"/plain": true, "/truncated": true, "/event-stream": false} {
			r := f.open("GET", path, nil, "TE", "trailers")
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
	const decision = `req.path === '/ask' ? { respond: { status: 200, body: ctx.ask('api', { path: '/', headers: { 'Accept-Encoding': 'gzip' } }).json[0] } }
		: { cluster: 'api', responseHeaders: { 'Cache-Control': req.path === '/exempt' ? 'no-transform' : 'private' } }`
	text := hexText(1019)
	withFront(t, decision, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if fmt.Fprintf(w, "[%q]", text); r.URL.Path != "/short" {
			fmt.Fprintln(w)
		}
	}, func(t *testing.T, f front) {
		for path, want := range map[string]bool{"/": true, "/short": false, "/exempt": false, "/ask": false} {
			if r := f.want(f.open("GET", path, nil), 200, text); r.Uncompressed != want {
				t.Errorf("%s: compressed: %t", path, r.Uncompressed)
			}
		}
	})
}
