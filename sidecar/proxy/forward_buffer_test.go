package proxy_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// heldInMemory is Limits.Body in the tests of buffering.
const heldInMemory = 100_000

func buffering(s *setup) { s.policy.Buffer, s.settings.Limits.Body = true, heldInMemory }

var uploadText = sync.OnceValue(longBody)

func withLength(size int) io.Reader { return strings.NewReader(uploadText()[:size]) }
func inChunks(size int) io.Reader   { return io.MultiReader(withLength(size)) }

// reportLength responds with the real and the declared length of an intact body.
func reportLength(w http.ResponseWriter, r *http.Request) {
	if n, err := io.Copy(&textChecker{uploadText()}, r.Body); err == nil {
		fmt.Fprintf(w, "read %d of %d.", n, r.ContentLength)
	}
}

// A textChecker is a writer that accepts only the next bytes of a text.
type textChecker struct{ rest string }

func (c *textChecker) Write(p []byte) (int, error) {
	if len(p) > len(c.rest) || c.rest[:len(p)] != string(p) {
		return 0, errors.New("the bytes differ from the text")
	}
	c.rest = c.rest[len(p):]
	return len(p), nil
}

// uploader has a client and backends for one pair of protocols.
type uploader struct {
	t        *testing.T
	client   *http.Client
	protocol cluster.Protocol
}

// withUploaders runs a test for each pair of protocols.
func withUploaders(t *testing.T, test func(*testing.T, uploader)) {
	t.Helper()
	t.Parallel()
	for from, client := range map[string]func(testing.TB) *http.Client{"http1": browse, "http2": newHTTP2Client} {
		for to, protocol := range map[string]cluster.Protocol{"http1": cluster.HTTP1, "http2": cluster.HTTP2} {
			t.Run(from+" to "+to, func(t *testing.T) {
				t.Parallel()
				test(t, uploader{t, client(t), protocol})
			})
		}
	}
}

func (u uploader) backend(h http.HandlerFunc) netip.AddrPort {
	if u.protocol == cluster.HTTP1 {
		return serving(u.t, h)
	}
	addr, _ := newHTTP2Server(u.t, h)
	return addr
}

// sidecar starts a sidecar whose cluster buffers.
func (u uploader) sidecar(options ...option) *sidecar {
	return newSidecar(u.t, append([]option{buffering, policy(func(p *cluster.Policy) { p.Protocol = u.protocol })}, options...)...)
}

// put checks the status of the response to an upload, and that its body contains the text.
func (u uploader) put(sc *sidecar, body io.Reader, status int, text string) {
	u.t.Helper()
	r, err := u.client.Do(newRequest2(u.t, http.MethodPut, "http://"+sc.addr, body))
	if err != nil {
		u.t.Fatal(err)
	}
	defer r.Body.Close()
	if got, _ := io.ReadAll(r.Body); r.StatusCode != status || !strings.Contains(string(got), text) {
		u.t.Errorf("got %d, %.200q; want %d, %q", r.StatusCode, got, status, text)
	}
	until(u.t, "the exchange has ended", func() bool { return sc.Active() == 0 })
}

// putWhole checks that bodies of these sizes arrive whole and with a length, in either framing.
func (u uploader) putWhole(sc *sidecar, sizes ...int) {
	u.t.Helper()
	for _, size := range sizes {
		for _, body := range []io.Reader{withLength(size), inChunks(size)} {
			u.put(sc, body, 200, fmt.Sprintf("read %d of %[1]d.", size))
		}
	}
}

// afterNotFound sends requests to a cluster that responds with 404 at once, and then to the usual backends.
func (u uploader) afterNotFound(buffers bool) option {
	return func(s *setup) {
		first := s.policy
		first.Buffer = buffers
		next := &proxy.Decision{Cluster: newCluster("app", s.policy, s.backends...)}
		d := proxy.Decision{Cluster: newCluster("first", first, u.backend(http.NotFound)), React: func(int) *proxy.Decision { return next }}
		s.router = asked{route: func(*proxy.Request) proxy.Decision { return d }}
	}
}

// mirrored sends copies to a cluster without buffering, which responds with 200 to a whole body of this size.
func (u uploader) mirrored(size int, results chan<- proxy.CopyResult) option {
	return func(s *setup) {
		plain := s.policy
		plain.Buffer = false
		mirror := newCluster("mirror", plain, u.backend(func(w http.ResponseWriter, r *http.Request) {
			if body, err := io.ReadAll(r.Body); err != nil || string(body) != uploadText()[:size] {
				w.WriteHeader(http.StatusBadRequest)
			}
		}))
		deciding(proxy.Decision{Mirror: mirrorTo(mirror, func(c *proxy.Copied) { results <- c.Result })})(s)
	}
}

func TestBufferGivesAChunkedBodyALength(t *testing.T) {
	withUploaders(t, func(_ *testing.T, u uploader) {
		app := at(u.backend(reportLength))
		for _, sc := range []*sidecar{u.sidecar(app), u.sidecar(app, u.afterNotFound(false))} {
			u.putWhole(sc, 0, 5, heldInMemory)
			u.put(sc, inChunks(heldInMemory+1), 413, "(script.body), so cluster app cannot")
			u.put(sc, withLength(heldInMemory+1), 200, "read 100001 of 100001.")
		}
	})
}

func TestBufferLeavesGRPCAlone(t *testing.T) {
	t.Parallel()
	u := uploader{t, newHTTP2Client(t), cluster.HTTP2}
	call := newRequest2(t, http.MethodPost, "http://"+u.sidecar(at(u.backend(reportLength))).addr, inChunks(5))
	call.Header.Set("Content-Type", "application/grpc")
	if _, got := ask2(t, u.client, call); got != "read 5 of -1." {
		t.Error(got)
	}
}

func TestBufferKeepsAnUnfinishedUploadFromTheBackend(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newUpstream(t, answers(ok))
		c := dialRaw(t, newSidecar(t, to(app), buffering).addr)
		c.send("PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n").expect("HTTP/1.1 100 Continue\r\n\r\n")
		c.send("1234")
		if synctest.Wait(); app.accepted() > 0 {
			t.Error("the backend got a connection")
		}
		expectOK(t, c.send("5").response())
	})
}

// halfAMegabyteForBodies makes all bodies together fit in 512 KiB, which is less than Limits.Body.
func halfAMegabyteForBodies(s *setup) {
	s.settings.Limits.Memory, s.settings.Limits.Body = 2<<20, 1<<20
}

func TestBufferUsesAllMemoryForBodiesAndNoMore(t *testing.T) {
	t.Parallel()
	u := uploader{t, browse(t), cluster.HTTP1}
	sc := u.sidecar(at(u.backend(reportLength)), halfAMegabyteForBodies)
	u.putWhole(sc, 524_288)
	u.put(sc, inChunks(524_289), 413, "524288 bytes (a quarter of limits.buffers)")
	u.put(sc, withLength(1_000_000), 200, "read 1000000 of 1000000.")
}

func TestBufferLeavesTheCopyForAMirrorIntact(t *testing.T) {
	withUploaders(t, func(t *testing.T, u uploader) {
		results := make(chan proxy.CopyResult, 1)
		u.put(u.sidecar(at(u.backend(reportLength)), u.mirrored(500, results)), inChunks(500), 200, "read 500 of 500.")
		if got := <-results; got != proxy.SameStatus {
			t.Errorf("the copy has the result %d", got)
		}
	})
}

// trickle is a body that pauses before each of its bytes.
type trickle struct {
	left  int
	pause time.Duration
}

func (b *trickle) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	time.Sleep(b.pause)
	b.left--
	return copy(p, "x"), nil
}

// statusOfUpload returns the status of the response to a POST, however long that takes.
func statusOfUpload(t *testing.T, c *http.Client, sc *sidecar, body io.Reader) int {
	t.Helper()
	r, err := c.Transport.RoundTrip(newRequest2(t, http.MethodPost, "http://"+sc.addr, body).WithContext(t.Context()))
	if err != nil {
		t.Error(err)
		return 0
	}
	defer r.Body.Close()
	return r.StatusCode
}

func TestAStreamWaitsForItsTurnWhileItsConnectionCarriesData(t *testing.T) {
	faketime.Parallel(t)
	for name, c := range map[string]struct {
		otherPieces int
		want        time.Duration
	}{
		"silent connection": {0, 10 * time.Second},
		"until data ends":   {5, 45 * time.Second},
		"five minutes":      {50, 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := newSidecar(t, at(serving(t, reportLength)), buffering, limited(func(l *proxy.Limits) { l.HeadTimeout = 10 * time.Second }))
				client, other, began := newHTTP2Client(t), make(chan int, 1), time.Now()
				go func() { other <- statusOfUpload(t, client, sc, &trickle{c.otherPieces, 7 * time.Second}) }()
				synctest.Wait()
				silent, _ := io.Pipe()
				got := statusOfUpload(t, client, sc, silent)
				expectElapsed(t, began, c.want, time.Second)
				if steady := <-other; got != 408 || steady != 200 {
					t.Errorf("the silent stream got %d, and the steady one %d", got, steady)
				}
			})
		})
	}
}
