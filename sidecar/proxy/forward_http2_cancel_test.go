package proxy_test

import (
	"bytes"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// beginCall opens a stream for a gRPC call with further fields.
func (f *framer) beginCall(stream uint32, ends bool, fields ...string) {
	call := []string{":method", "POST", ":scheme", "http", ":authority", "a", ":path", "/a.B/C", "content-type", "application/grpc"}
	_ = f.head(stream, ends, append(call, fields...)...)
}

func TestAResetEndsACallWhoseUploadWaitsForTheBackend(t *testing.T) {
	t.Parallel()
	const window = 1<<16 - 1
	for _, responds := range []bool{false, true} {
		begun, full, said := make(chan struct{}), make(chan struct{}), make(chan string, 1)
		client := openFrames(t, beforeFrames(t, func(f *framer, id uint32) {
			if responds {
				_ = f.head(id, false, ":status", "200", "content-type", "application/grpc")
			}
			close(begun)
			f.readData(window)
			close(full)
			f.tell(id, said)
		}, policy(func(p *cluster.Policy) { p.StreamIdle, p.Response = time.Hour, time.Hour })).addr)
		client.beginCall(1, false)
		<-begun
		for range 7 { // within our window, and the backend's ends inside a frame
			_ = client.WriteData(1, false, make([]byte, 15_000))
		}
		<-full
		client.reset(1, http2.ErrCodeCancel)
		until(t, "the reset at the backend", func() bool { return len(said) > 0 })
		if got := <-said; got != "RST_STREAM" {
			t.Errorf("the backend got %.20q", got)
		}
	}
}

func TestTheDeadlineOfACallDoesNotCloseASharedConnection(t *testing.T) {
	t.Parallel()
	waiting, resume := make(chan struct{}), make(chan struct{})
	sc := beforeFrames(t, func(f *framer, id uint32) {
		if id == 1 {
			f.allow(1 << 30)
			close(waiting)
			<-resume
			_ = f.head(id, true, ":status", "200", "content-type", "application/grpc", "grpc-status", "0")
		}
	}, retries(0))
	patient := make(chan *http.Response)
	go func() { patient <- callOver(t, newHTTP2Client(t), sc) }()
	<-waiting

	hasty := newRequest2(t, "POST", "http://"+sc.addr+"/a.B/C", bytes.NewReader(make([]byte, 32<<20))) // more than the sockets hold
	hasty.Header.Set("Content-Type", "application/grpc")
	hasty.Header.Set("Grpc-Timeout", "500m")
	if got, _ := ask2(t, newHTTP2Client(t), hasty); got.Header.Get("Grpc-Status") != "4" {
		t.Errorf("the call with a deadline got %v", got.Header)
	}
	close(resume)
	if got := <-patient; got.Header.Get("Grpc-Status") != "0" {
		t.Errorf("the other call got %v", got.Header)
	}
}

func TestAClientMayResetManyCallsAtTheirDeadline(t *testing.T) {
	t.Parallel()
	const calls = 900
	var arrived atomic.Int64
	sc := beforeFrames(t, func(*framer, uint32) { arrived.Add(1) }, limited(func(l *proxy.Limits) { l.Streams = calls + 2 }))
	f := openFrames(t, sc.addr)
	for first := uint32(1); first < 4*calls; first += 2*calls + 4 {
		arrived.Store(0)
		for i := range uint32(calls) {
			f.beginCall(first+2*i, true, "grpc-timeout", "2S")
		}
		f.awaitDeadline(first+2*calls, "1m")
		until(t, "the calls to reach the backend", func() bool { return arrived.Load() >= calls || sc.Active() == 0 })
		f.awaitDeadline(first+2*calls+2, "1100m")
		for i := range uint32(calls) {
			f.reset(first+2*i, http2.ErrCodeCancel)
		}
		sc.rest(t)
	}
	f.awaitDeadline(5*calls+1, "1m")
}

// awaitDeadline makes a call that the backend does not answer, and reads until its status arrives.
func (f *framer) awaitDeadline(stream uint32, timeout string) {
	f.t.Helper()
	_ = f.nc.SetDeadline(time.Now().Add(patience))
	f.beginCall(stream, true, "grpc-timeout", timeout)
	for {
		frame, err := f.ReadFrame()
		if err != nil || frame.Header().Type == http2.FrameGoAway {
			f.t.Fatalf("waiting for stream %d: %v %v", stream, frame, err)
		}
		if frame.Header().StreamID == stream {
			return
		}
	}
}
