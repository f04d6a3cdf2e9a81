package proxy_test

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/net/http2"

	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// beforeFrames returns a sidecar whose backend responds to each request with frames.
func beforeFrames(t *testing.T, respond func(f *framer, stream uint32), options ...option) *sidecar {
	return newSidecar(t, append(options, speaking(cluster.HTTP2), at(frames(t, func(f *framer) {
		for id := range f.requests() {
			respond(f, id)
		}
	})))...)
}

func TestAllTrailingMetadataOfACallArrives(t *testing.T) {
	t.Parallel()
	sent := []string{"grpc-status", "8", "x-request-id", "r7", "retry-after", "3", "set-cookie", "a=b", "details-bin", strings.Repeat("A", 200_000)}
	got := callOver(t, newHTTP2Client(t), beforeFrames(t, func(f *framer, id uint32) {
		_ = f.head(id, false, ":status", "200", "content-type", "application/grpc")
		_ = f.head(id, true, sent...)
	})).Trailer
	for i := 0; i < len(sent); i += 2 {
		if got.Get(sent[i]) != sent[i+1] {
			t.Errorf("%s is %.80q", sent[i], got.Get(sent[i]))
		}
	}
}

func TestAResetOfACallBecomesTheStatusThatGRPCPrescribes(t *testing.T) {
	t.Parallel()
	for code, want := range map[http2.ErrCode]string{
		http2.ErrCodeNo: "13", http2.ErrCodeInternal: "13", http2.ErrCodeCancel: "1", http2.ErrCodeEnhanceYourCalm: "8", http2.ErrCodeInadequateSecurity: "7",
	} {
		for _, begun := range []bool{false, true} {
			response := callOver(t, newHTTP2Client(t), beforeFrames(t, func(f *framer, id uint32) {
				if begun {
					_ = f.head(id, false, ":status", "200", "content-type", "application/grpc")
				}
				f.reset(id, code)
			}))
			if got := cmp.Or(response.Trailer.Get("Grpc-Status"), response.Header.Get("Grpc-Status")); got != want {
				t.Errorf("%v (after the head: %v) gives status %s, want %s", code, begun, got, want)
			}
		}
	}
}

func TestALengthAndAnUnannouncedTrailerBothArrive(t *testing.T) {
	t.Parallel()
	sc := beforeFrames(t, func(f *framer, id uint32) {
		_ = f.head(id, false, ":status", "200", "content-length", "2")
		_ = f.WriteData(id, false, []byte("ok"))
		_ = f.head(id, true, "x-sum", "7")
	})
	if got, body := ask2(t, newHTTP2Client(t), newRequest2(t, "GET", "http://"+sc.addr, nil)); body != "ok" || got.ContentLength != 2 || got.Trailer.Get("X-Sum") != "7" {
		t.Errorf("over HTTP/2: %q with %v and %v", body, got.Header, got.Trailer)
	}
	if got := sc.ask(t, getRoot); got.Status != "200 OK" || got.ContentLength != 2 {
		t.Errorf("over HTTP/1.1: %q with %v", got.Status, got.Header)
	}
}

func TestCookiesCountAsOneField(t *testing.T) {
	t.Parallel()
	sc := newSidecar(t, at(serving(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("Cookie")) })))
	request, cookies := newRequest2(t, "GET", "http://"+sc.addr, nil), strings.Repeat("a=1; ", 500)+"z=2"
	request.Header.Set("Cookie", cookies) // the client sends a field for each
	if response, got := ask2(t, newHTTP2Client(t), request); got != cookies {
		t.Errorf("got %s %.80q", response.Status, got)
	}
}

func TestAClientMayHoldAndCancelManySubscriptions(t *testing.T) {
	t.Parallel()
	const streams = 600
	sc := beforeFrames(t, func(f *framer, id uint32) { _ = f.head(id, false, ":status", "200") }, limited(func(l *proxy.Limits) { l.Streams = streams }))
	f := openFrames(t, sc.addr)
	for first := uint32(1); first < 8*streams; first += 2 * streams {
		for i := range uint32(streams) {
			_ = f.head(first+2*i, true, ":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/")
		}
		for begun := 0; begun < streams; {
			switch frame, err := f.ReadFrame(); frame.(type) {
			case *http2.HeadersFrame:
				begun++
			case nil, *http2.GoAwayFrame, *http2.RSTStreamFrame:
				t.Fatalf("after stream %d: %v %v", first, frame, err)
			}
		}
		for i := range uint32(streams) {
			f.reset(first+2*i, http2.ErrCodeCancel)
		}
		sc.rest(t)
	}
}

func TestUploadsThatABackendRefusesWithoutReadingEnd(t *testing.T) {
	t.Parallel()
	c := dialRaw(t, beforeFrames(t, func(f *framer, id uint32) { _ = f.head(id, true, ":status", "401", "keep-alive", "timeout=5") }).addr)
	for range 30 {
		if got := c.send(postOf(150_000)).response(); got.StatusCode != http.StatusUnauthorized || got.Header.Get("Keep-Alive") != "" {
			t.Fatalf("got %s %v", got.Status, got.Header)
		}
	}
}

// Without such a frame, curl 7.88 waits until the connection closes.
func TestAFrameFollowsAnUploadThatEndsAfterItsResponse(t *testing.T) {
	t.Parallel()
	f := openFrames(t, beforeFrames(t, func(f *framer, id uint32) { f.answer(id, "early") }).addr)
	_ = f.head(1, false, ":method", "POST", ":scheme", "http", ":authority", "a", ":path", "/")
	_ = f.WriteData(1, false, []byte("part"))
	for ended := false; ; {
		frame, err := f.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		if ping, is := frame.(*http2.PingFrame); is && ping.IsAck() {
			t.Fatal("no frame has followed the end of the upload")
		}
		if ended {
			return
		}
		if data, is := frame.(*http2.DataFrame); is && data.StreamEnded() {
			ended = true
			_ = f.WriteData(1, true, nil)
			_ = f.WritePing(false, [8]byte{})
		}
	}
}

func TestStreamWithoutABodyGetsALengthIfItsMethodNeedsOne(t *testing.T) {
	t.Parallel()
	for method, want := range map[string]bool{"POST": true, "PUT": true, "PATCH": true, "GET": false} {
		up := newUpstream(t, answers(ok))
		f := openFrames(t, newSidecar(t, to(up)).addr)
		_ = f.head(1, true, ":method", method, ":scheme", "http", ":authority", "a", ":path", "/")
		if got := f.hear(1); got.data != "ok" || strings.Contains(strings.ToLower(up.got()), "content-length: 0\r\n") != want {
			t.Errorf("the backend got %q, and the client %+v", up.got(), got)
		}
	}
}
