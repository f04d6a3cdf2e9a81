package proxy_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

// The sidecar has the memory of a container of 64 MiB, and reads no upload for four seconds.
func Test150UploadsOverHTTP2WaitOutAPauseIn64MiB(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, at(serving(t, reportLength)), buffering, onDisk(t.TempDir(), 1<<30), limited(func(l *proxy.Limits) { l.Memory = 16 << 20 }))
		resume := time.Now().Add(4 * time.Second)
		sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
			if r.Method() == http.MethodPut {
				<-time.After(time.Until(resume))
			}
			return proxy.Decision{Cluster: sc.cluster}
		}})
		if arrived := uploadOnTwoConnections(t, sc, 75, 150_000); arrived != 150 {
			t.Errorf("%d have arrived", arrived)
		}
	})
}

// The backend's short delay stands for a sidecar that reads its clients before its handlers get a processor.
func TestABurstOf200UploadsOverHTTP2ArrivesIn64MiB(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		resume := time.Now().Add(100 * time.Millisecond)
		backend := serving(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				<-time.After(time.Until(resume))
			}
			reportLength(w, r)
		})
		sc := newSidecar(t, at(backend), limited(func(l *proxy.Limits) { l.Memory = 16 << 20 }))
		if arrived := uploadOnTwoConnections(t, sc, 100, 600_000); arrived != 200 {
			t.Errorf("%d have arrived", arrived)
		}
	})
}

// uploadOnTwoConnections sends so many parallel uploads on each, and returns how many have arrived.
func uploadOnTwoConnections(t *testing.T, sc *sidecar, each, size int) int32 {
	var uploads sync.WaitGroup
	var arrived atomic.Int32
	for range 2 {
		client := newQueueingClient(t)
		ask2(t, client, newRequest2(t, http.MethodGet, "http://"+sc.addr, nil))
		for range each {
			uploads.Go(func() {
				r, err := client.Do(newRequest2(t, http.MethodPut, "http://"+sc.addr, withLength(size)))
				if err != nil {
					return
				}
				defer r.Body.Close()
				if body, _ := io.ReadAll(r.Body); string(body) == fmt.Sprintf("read %d of %[1]d.", size) {
					arrived.Add(1)
				}
			})
		}
	}
	uploads.Wait()
	return arrived.Load()
}

func TestAStreamThatIsResetForLackOfMemoryDoesNotBlameItsClient(t *testing.T) {
	for name, buffers := range map[string]bool{"buffered": true, "streamed": false} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				var memory *budget.Budget
				logged := make(chan string, 1)
				sc := newSidecar(t, at(serving(t, reportLength)), func(s *setup) {
					memory, s.policy.Buffer, s.settings.Limits.Memory = s.options.Loop.Budget(), buffers, 16<<20
					s.settings.OnDone = func(_ *proxy.Request, done *summary.Request) { logged <- fmt.Sprint(done.Err) }
				})
				f := dialFrames(t, sc.addr)
				_ = f.head(1, false, ":method", "PUT", ":scheme", "http", ":authority", "a", ":path", "/", "content-length", "20")
				<-time.After(time.Second)
				memory.Charge(32 << 20)
				defer memory.Release(32 << 20)
				_ = f.WriteData(1, false, make([]byte, 10))
				if got := <-logged; !strings.Contains(got, "no memory for its data (limits.buffers)") {
					t.Errorf("the fault is: %s", got)
				}
			})
		})
	}
}

func TestABodyOverHTTP2GoesToTheDiskWhileMemoryIsShort(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc, status := pauseUploads(t, 15), make(chan int)
		before := sc.BufferedOnDisk()
		rest, more := io.Pipe()
		go func() { status <- statusOfUpload(t, newHTTP2Client(t), sc, io.MultiReader(withLength(50_000), rest)) }()
		if <-time.After(time.Second); sc.BufferedOnDisk() < before+40_000 {
			t.Errorf("%d of its bytes are on disk", sc.BufferedOnDisk()-before)
		}
		if _ = more.Close(); <-status != http.StatusOK {
			t.Error("it has not arrived")
		}
	})
}

func TestTheFirstWindowIsNeverBelowTheDefaultOfHTTP2(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for memory, want := range map[int64]uint32{1 << 20: 65_535, 16 << 20: 65_535, 1 << 30: 128 << 10} {
			sc := newSidecar(t, limited(func(l *proxy.Limits) { l.Memory = memory }))
			frame, err := openFrames(t, sc.addr).ReadFrame()
			if err != nil {
				t.Fatal(err)
			}
			if got, _ := frame.(*http2.SettingsFrame).Value(http2.SettingInitialWindowSize); got != want {
				t.Errorf("with %d bytes of memory, the window is %d", memory, got)
			}
		}
	})
}

// newQueueingClient returns an HTTP/2 client whose writes do not block. Its other streams would wait for a mutex
// meanwhile, which stops fake time.
func newQueueingClient(t *testing.T) *http.Client {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		nc, err := dialling(http2.NextProtoTLS)(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		c := queueingConn{nc, make(chan []byte, 1<<14)}
		go c.run(t.Context())
		return c, nil
	}
	return &http.Client{Transport: transport}
}

type queueingConn struct {
	net.Conn
	queue chan []byte
}

func (c queueingConn) Write(p []byte) (int, error) {
	c.queue <- bytes.Clone(p)
	return len(p), nil
}

func (c queueingConn) run(ctx context.Context) {
	defer c.Close()
	for {
		select {
		case p := <-c.queue:
			_, _ = c.Conn.Write(p)
		case <-ctx.Done():
			return
		}
	}
}
