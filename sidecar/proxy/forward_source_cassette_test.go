package proxy_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/source/cassette"
	"outrider/sidecar/proxy"
)

// recordedIn gives the cluster a cassette.
func recordedIn(t testing.TB, file string, mode cassette.Mode, change ...func(*cassette.Options)) option {
	t.Helper()
	o := cassette.Options{File: file, Mode: mode, Origin: "http://service"}
	for _, f := range change {
		f(&o)
	}
	c, err := cassette.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Flush() })
	return func(s *setup) { s.policy.Cassette = c }
}

// flush writes the sidecar's cassette.
func flush(t testing.TB, s *sidecar) {
	t.Helper()
	if err := s.cluster.Policy().Cassette.Flush(); err != nil {
		t.Fatal(err)
	}
}

// service answers each request with what respond returns for it.
func service(t testing.TB, respond func(*received) string) *upstream {
	t.Helper()
	return newUpstream(t, func(c *far) {
		for r := c.request(); r != nil; r = c.request() {
			c.write(respond(r))
			if r.Header.Get("X-Last") != "" {
				return
			}
		}
	})
}

func har(t testing.TB) string { return filepath.Join(t.TempDir(), "service.har") }

// anyResponse returns a response of a random shape.
func anyResponse(rng *rand.Rand) string {
	body := make([]byte, rng.IntN(3000))
	for i := range body {
		body[i] = byte(rng.Uint32())
	}
	head := fmt.Sprintf("HTTP/1.1 %d Some Reason\r\nDate: now\r\nX-Number: %d\r\nx-empty: \r\nX-Number: again\r\n", []int{200, 201, 404, 500}[rng.IntN(4)], rng.IntN(1000))
	switch rng.IntN(4) {
	case 0:
		return head + "Transfer-Encoding: chunked\r\n\r\n" + fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(body)+1, "a"+string(body))
	case 1:
		return head + "Transfer-Encoding: chunked\r\nTrailer: X-Sum\r\n\r\n3\r\nabc\r\n0\r\nX-Sum: 7\r\n\r\n"
	case 2:
		return "HTTP/1.1 204 No Content\r\nDate: now\r\n\r\n"
	}
	return head + lengthOf(string(body))
}

func TestPlayedResponsesEqualTheRecordedOnes(t *testing.T) {
	t.Parallel()
	const requests = 200
	rng := rand.New(rand.NewPCG(1, 2))
	responses := make(map[string]string, requests)
	for i := range requests {
		responses[fmt.Sprintf("/%d", i)] = anyResponse(rng)
	}
	u := service(t, func(r *received) string { return responses[r.URL.Path] })
	file := har(t)
	raw := func(s *sidecar) (all []string) {
		c := dialRaw(t, s.addr)
		for i := range requests {
			head := c.send(fmt.Sprintf("GET /%d HTTP/1.1\r\nHost: a\r\n\r\n", i)).head()
			all = append(all, head+bodyAfter(c, head))
		}
		return all
	}
	recording := newSidecar(t, to(u), recordedIn(t, file, cassette.Auto))
	original := raw(recording)
	flush(t, recording)
	u.close()
	for i, got := range raw(newSidecar(t, recordedIn(t, file, cassette.Play))) {
		if got != original[i] {
			t.Fatalf("response %d is %.300q, was %.300q", i, got, original[i])
		}
	}
}

// bodyAfter reads the bytes of a body as they are.
func bodyAfter(c *client, head string) string {
	if _, length, ok := strings.Cut(head, "Content-Length: "); ok {
		var n int
		_, _ = fmt.Sscan(length, &n)
		body := make([]byte, n)
		for i := range body {
			body[i], _ = c.in.ReadByte()
		}
		return string(body)
	}
	if !strings.Contains(head, "chunked") {
		return ""
	}
	var all strings.Builder
	for {
		size, _ := c.in.ReadString('\n')
		all.WriteString(size)
		var n int
		_, _ = fmt.Sscanf(size, "%x", &n)
		for range n {
			b, _ := c.in.ReadByte()
			all.WriteByte(b)
		}
		for n == 0 { // trailer section
			line, err := c.in.ReadString('\n')
			all.WriteString(line)
			if line == "\r\n" || err != nil {
				return all.String()
			}
		}
		end, _ := c.in.ReadString('\n')
		all.WriteString(end)
	}
}

func TestRewoundCassetteDoesNotCallTheService(t *testing.T) {
	t.Parallel()
	u := service(t, func(r *received) string { return "HTTP/1.1 200 OK\r\n" + lengthOf(r.URL.Path+r.body) })
	s := newSidecar(t, to(u), recordedIn(t, har(t), cassette.Auto))
	c := dialRaw(t, s.addr)
	for _, body := range []string{"Content-Length: 5\r\n\r\nhello", "Transfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n3\r\nllo\r\n0\r\n\r\n"} {
		if got := c.send("POST /x HTTP/1.1\r\nHost: a\r\n" + body).response(); got.body != "/xhello" {
			t.Errorf("got %q", got.body)
		}
		s.cluster.Policy().Cassette.Rewind()
	}
	c.send("POST /x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n").response()
	c.send("GET /x HTTP/1.0\r\n\r\n").response()
	if n := len(u.requests()); n != 3 {
		t.Errorf("the service got %d requests, want 3", n)
	}
}

func TestAClientThatMayUseACacheGetsTheWholeResponseForTheCassette(t *testing.T) {
	t.Parallel()
	u := service(t, func(*received) string { return ok })
	s := newSidecar(t, to(u), recordedIn(t, har(t), cassette.Auto))
	s.exchange(t, "GET / HTTP/1.1\r\nHost: a\r\nIf-None-Match: \"a\"\r\nAccept-Encoding: br, gzip\r\n\r\n")
	s.exchange(t, "GET /events HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\nAccept-Encoding: br, gzip\r\n\r\n")
	for i, coding := range []string{"gzip", "identity"} {
		if h := u.requests()[i].Header; h.Get("If-None-Match") != "" || h.Get("Accept-Encoding") != coding {
			t.Errorf("the service got %v", h)
		}
	}
}

func TestRecordingKeepsTheConditionOfAWriteAndTheRefusalOfGzip(t *testing.T) {
	t.Parallel()
	u := service(t, func(*received) string { return ok })
	s := newSidecar(t, to(u), recordedIn(t, har(t), cassette.Auto))
	s.exchange(t, "PUT / HTTP/1.1\r\nHost: a\r\nIf-None-Match: *\r\nAccept-Encoding: br, gzip;q=0\r\n"+lengthOf("a"))
	if h := u.requests()[0].Header; h.Get("If-None-Match") != "*" || h.Get("Accept-Encoding") != "identity" {
		t.Errorf("the service got %v", h)
	}
}

func TestRepeatsAreForwardedUntilTheServiceIsUnreachable(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	u := service(t, func(*received) string { return "HTTP/1.1 200 OK\r\n" + lengthOf(fmt.Sprint(calls.Add(1))) })
	shared := recordedIn(t, har(t), cassette.Auto)
	reachable := newSidecar(t, to(u), shared)
	refused := newSidecar(t, at(refusing(t)), shared)
	withoutBackends := newSidecar(t, shared, func(s *setup) { s.policy.Hold = time.Hour })
	var got []string
	for _, s := range []*sidecar{reachable, reachable, refused, withoutBackends, reachable} {
		got = append(got, s.exchange(t, "POST / HTTP/1.1\r\nHost: a\r\n"+lengthOf("a")).body)
	}
	if fmt.Sprint(got) != "[1 2 2 2 3]" {
		t.Error(got)
	}
	if got := refused.exchange(t, get("")); got.StatusCode != 502 {
		t.Errorf("an unknown request got %s", got.Status)
	}
}

func TestCassettePlaysEventsWithTheirRecordedPauses(t *testing.T) {
	scenario(t, func(t *testing.T) {
		const pause = 150 * time.Millisecond
		more := make(chan struct{})
		u := newUpstream(t, func(c *far) {
			c.request()
			c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n9\r\ndata: 1\n\n\r\n")
			<-more
			c.write("9\r\ndata: 2\n\n\r\n0\r\n\r\n")
		})
		file := har(t)
		first := "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n"
		recording := newSidecar(t, to(u), recordedIn(t, file, cassette.Auto))
		c := dialRaw(t, recording.addr).send(get(""))
		if head := c.head(); !strings.HasPrefix(head, first) {
			t.Fatal(head)
		}
		c.expect("9\r\ndata: 1\n\n\r\n")
		time.AfterFunc(pause, func() { close(more) })
		c.expect("9\r\ndata: 2\n\n\r\n0\r\n\r\n")
		flush(t, recording)
		u.close()

		began := time.Now()
		s := newSidecar(t, recordedIn(t, file, cassette.Play, func(o *cassette.Options) { o.Pauses = true }))
		c = dialRaw(t, s.addr).send(get(""))
		c.head()
		c.expect("9\r\ndata: 1\n\n\r\n")
		c.expect("9\r\ndata: 2\n\n\r\n0\r\n\r\n")
		if took := time.Since(began); took < pause/2 {
			t.Errorf("the second event came after %v, the recorded pause is %v", took, pause)
		}
	})
}

// An event stream may have no end.
func TestAbandonedEventStreamIsPlayedAsTruncated(t *testing.T) {
	scenario(t, func(t *testing.T) {
		const event = "9\r\ndata: 1\n\n\r\n"
		u := newUpstream(t, func(c *far) {
			c.request()
			c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n" + event)
			_ = c.awaitClose()
		})
		file := har(t)
		c := dialRaw(t, newSidecar(t, to(u), recordedIn(t, file, cassette.Auto)).addr).send(get(""))
		c.head()
		c.expect(event)
		c.reset()
		until(t, "the recording", func() bool { text, _ := os.ReadFile(file); return strings.Contains(string(text), "data: 1") })

		const idle = 200 * time.Millisecond // limits the wait
		began := time.Now()
		got := newSidecar(t, recordedIn(t, file, cassette.Play), func(s *setup) { s.policy.StreamIdle = 2 * idle }).exchange(t, get(""))
		if took := time.Since(began); got.body != "data: 1\n\n" || got.err == nil || took < idle {
			t.Errorf("played %q, and then %v after %v", got.body, got.err, took)
		}

		var lines book
		c = dialRaw(t, newSidecar(t, recordedIn(t, file, cassette.Play), lines.option(), func(s *setup) { s.policy.StreamIdle = 2 * idle }).addr).send(get(""))
		c.fin()
		if got := lines.await(t, 1)[0]; got.end != "client/answer" {
			t.Errorf("a client that leaves again: got %+v", got)
		}
	})
}

func TestATruncatedResponseIsNotRecorded(t *testing.T) {
	t.Parallel()
	u := newUpstream(t, func(c *far) {
		c.request()
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf")
	})
	file := har(t)
	n := new(notes)
	newSidecar(t, to(u), recordedIn(t, file, cassette.Auto), n.option).exchange(t, get(""))
	if note := n.await(t, 0); !strings.Contains(note, "its response is incomplete") {
		t.Errorf("the note is %q", note)
	}
	if text, err := os.ReadFile(file); err == nil {
		t.Errorf("recorded %s", text)
	}
}

// notes collects the notes and cassettes of finished requests.
type notes struct {
	mu  sync.Mutex // guards all
	all []string
}

func (n *notes) option(s *setup) {
	s.settings.OnDone = func(_ *proxy.Request, r *summary.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.all = append(n.all, r.Cassette+r.Note)
	}
}

func (n *notes) await(t testing.TB, i int) string {
	t.Helper()
	until(t, "the request's summary", func() bool { n.mu.Lock(); defer n.mu.Unlock(); return len(n.all) > i })
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.all[i]
}

func TestLongBodiesPassWithoutBeingRecorded(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("0123456789abcdef", cassette.MaxBody/16+1)
	u := service(t, func(r *received) string {
		if r.body != "" {
			return "HTTP/1.1 200 OK\r\n" + lengthOf(fmt.Sprint(len(r.body)))
		}
		return "HTTP/1.1 200 OK\r\n" + lengthOf(long)
	})
	n := new(notes)
	s := newSidecar(t, to(u), recordedIn(t, har(t), cassette.Auto), n.option)
	if got := s.exchange(t, get("")); got.body != long {
		t.Errorf("got %d bytes, %v", len(got.body), got.err)
	}
	if note := n.await(t, 0); !strings.Contains(note, "its response is larger than") {
		t.Error(note)
	}
	sent := long[:2<<20] // above script.body
	chunks := fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(sent), sent)
	for i, body := range []string{lengthOf(sent), chunks} {
		if got := s.exchange(t, "POST / HTTP/1.1\r\nHost: a\r\n"+body); got.body != fmt.Sprint(len(sent)) {
			t.Errorf("the service got %s bytes", got.body)
		}
		if note := n.await(t, 1+i); !strings.Contains(note, "its body is larger than 1048576 bytes (script.body)") {
			t.Error(note)
		}
	}
}

func TestUnknownRequestsAndOtherProtocolsAreRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	file := har(t)
	s := newSidecar(t, recordedIn(t, file, cassette.Play))
	for request, want := range map[string]string{
		get(""): "504 GET / is not in the cassette " + file,
		"GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n": "501 cluster app has the cassette " + file + ", which cannot hold a connection that switches",
		"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9999999\r\n\r\n":                  "504 the request body is larger than 1048576 bytes",
	} {
		if got := s.exchange(t, request); !strings.HasPrefix(got.body, "outrider: "+want) {
			t.Errorf("%s\ngot %s, want %s", request, got.body, want)
		}
	}
}

func TestACassetteDeclinesAnUpgradeToTLS(t *testing.T) {
	t.Parallel()
	s := newSidecar(t, recordedIn(t, har(t), cassette.Play))
	got := s.exchange(t, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: TLS/1.2\r\n\r\n")
	if !strings.Contains(got.body, "GET / is not in the cassette") {
		t.Errorf("the request was not looked up: %s", got.body)
	}
}

// A recorded response that somebody has edited cannot inject a second one.
func TestAnInvalidRecordedResponseIsA502(t *testing.T) {
	t.Parallel()
	file := har(t)
	text := `{"log": {"entries": [{"request": {"method": "GET", "url": "/"}, "response": {"status": 200, "headers": [{"name": "A", "value": "b\r\n\r\nHTTP/1.1 200"}], "content": {}}}]}}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newSidecar(t, recordedIn(t, file, cassette.Play))
	if got := s.exchange(t, get("")); got.StatusCode != 502 || !strings.Contains(got.body, "has a response that cannot be sent") {
		t.Errorf("%s %s", got.Status, got.body)
	}
}

func TestLargeRecordedResponsesTakeTurnsWhileTheirClientsDoNotRead(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		file, body := har(t), strings.Repeat("x", 1<<20)
		u := service(t, func(*received) string { return "HTTP/1.1 200 OK\r\n" + lengthOf(body) })
		recording := newSidecar(t, to(u), recordedIn(t, file, cassette.Auto))
		recording.exchange(t, getRoot)
		flush(t, recording)
		s := newSidecar(t, recordedIn(t, file, cassette.Play), withMemory(16<<20))
		var slow []*client
		for range 4 {
			slow = append(slow, dialRaw(t, s.addr).send(getRoot))
			slow[len(slow)-1].head()
		}
		if got := dialRaw(t, s.addr).send(getRoot).response(); got.StatusCode != 503 {
			t.Errorf("while the others hold the memory: %s", got.Status)
		}
		waiting := dialRaw(t, s.addr).send(getRoot)
		time.Sleep(time.Second / 2)
		slow[0].expect(body)
		if got := waiting.response(); got.body != body {
			t.Errorf("after one has finished: %s", got.Status)
		}
	})
}

// A cassette is one more way to answer: the router's edits, failures and reactions apply to it.
func TestTheDecisionAppliesToRecordedResponses(t *testing.T) {
	t.Parallel()
	file := har(t)
	u := service(t, func(r *received) string { return "HTTP/1.1 503 Busy\r\n" + lengthOf("recorded "+r.URL.Path) })
	recording := newSidecar(t, to(u), recordedIn(t, file, cassette.Auto))
	recording.exchange(t, get(""))
	flush(t, recording)
	other := service(t, func(r *received) string { return "HTTP/1.1 200 OK\r\n" + lengthOf("other "+r.body) })
	s := newSidecar(t, recordedIn(t, file, cassette.Play))
	d := proxy.Decision{Cluster: s.cluster, Path: "/", ResponseHeaders: []proxy.HeaderEdit{{Name: "X-Edited", Values: []string{"yes"}}}}
	s.reroute(decided{d})
	if got := s.exchange(t, get("")); got.StatusCode != 503 || got.Header.Get("X-Edited") != "yes" || got.body != "recorded /" {
		t.Errorf("%s %v %s", got.Status, got.Header, got.body)
	}
	d.Inject = &proxy.Injection{Cut: 3}
	s.reroute(decided{d})
	if got := s.exchange(t, get("")); got.body != "rec" {
		t.Errorf("a cut response is %q", got.body)
	}
	d.Inject = nil
	next := newCluster("other", newSetup(nil).policy, other.addr)
	d.React = func(int) *proxy.Decision { return &proxy.Decision{Cluster: next} }
	s.reroute(decided{d})
	if got := s.exchange(t, get("")); got.body != "other " {
		t.Errorf("after the reaction: %q", got.body)
	}
}

// After another cluster has failed, the cassette sees the body that was sent there.
func TestACassetteCanAnswerAfterAnotherCluster(t *testing.T) {
	t.Parallel()
	file := har(t)
	u := service(t, func(r *received) string { return "HTTP/1.1 200 OK\r\n" + lengthOf("got "+r.body) })
	busy := service(t, func(*received) string { return "HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n" })
	s := newSidecar(t, to(u), recordedIn(t, file, cassette.Auto))
	first := newCluster("busy", newSetup(nil).policy, busy.addr)
	s.reroute(decided{proxy.Decision{Cluster: first, React: func(int) *proxy.Decision { return &proxy.Decision{Cluster: s.cluster} }}})
	for _, body := range []string{lengthOf("abc"), "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n"} {
		if got := s.exchange(t, "POST / HTTP/1.1\r\nHost: a\r\n"+body); got.body != "got abc" {
			t.Errorf("%s %q", got.Status, got.body)
		}
		s.cluster.Policy().Cassette.Rewind()
	}
	if n := len(u.requests()); n != 1 {
		t.Errorf("the service got %d requests, want 1", n)
	}
}

func TestAResponseIsRecordedAlthoughItsClientDoesNotGetIt(t *testing.T) {
	t.Parallel()
	body := strings.Repeat("paid ", 8<<10)
	for _, framed := range []string{lengthOf(body), "\r\n" + body, fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\nA: b\r\n\r\n", len(body), body)} {
		u := newUpstream(t, func(c *far) {
			c.request()
			c.write("HTTP/1.1 201 Created\r\n" + framed)
		})
		for name, d := range map[string]proxy.Decision{
			"delay":    {Inject: &proxy.Injection{Delay: time.Hour, Cut: -1}},
			"cut":      {Inject: &proxy.Injection{Cut: 1}},
			"reaction": {React: func(int) *proxy.Decision { return &proxy.Decision{Respond: &proxy.Respond{Status: 500}} }},
		} {
			file := har(t)
			s := newSidecar(t, to(u), recordedIn(t, file, cassette.Auto))
			d.Cluster = s.cluster
			s.reroute(decided{d})
			c := dialRaw(t, s.addr).send(get(""))
			until(t, name+": the recording", func() bool { _, err := os.Stat(file); return err == nil })
			c.reset()
			if got := newSidecar(t, recordedIn(t, file, cassette.Play)).exchange(t, get("")); got.body != body {
				t.Errorf("%s: played %.50q", name, got.body)
			}
		}
		s := newSidecar(t, to(u), recordedIn(t, har(t), cassette.Auto))
		s.reroute(decided{proxy.Decision{Cluster: s.cluster, Inject: &proxy.Injection{Delay: time.Millisecond, Cut: -1}}})
		if got := s.exchange(t, get("")); got.body != body || got.err != nil {
			t.Errorf("a client that waits got %.50q, %v", got.body, got.err)
		}
	}
}

func TestABrokenEventStreamIsPlayedBroken(t *testing.T) {
	t.Parallel()
	u := newUpstream(t, func(c *far) {
		c.request()
		c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n9\r\ndata: 1\n\n\r\n")
	})
	file := har(t)
	for _, mode := range []cassette.Mode{cassette.Auto, cassette.Play} {
		if got := newSidecar(t, to(u), recordedIn(t, file, mode)).exchange(t, get("")); got.body != "data: 1\n\n" || got.err == nil {
			t.Errorf("%s: %q, %v", mode, got.body, got.err)
		}
	}
}

func TestRecordingKeepsSignedFields(t *testing.T) {
	t.Parallel()
	u := service(t, func(r *received) string {
		return "HTTP/1.1 200 OK\r\n" + lengthOf(r.Header.Get("If-None-Match")+" "+r.Header.Get("Accept-Encoding"))
	})
	s := newSidecar(t, to(u), recordedIn(t, har(t), cassette.Record))
	for signed, want := range map[string]string{
		" HTTP/1.1\r\nAuthorization: AWS4-HMAC-SHA256 SignedHeaders=host;if-none-match, Signature=a": "a identity",
		" HTTP/1.1\r\nAuthorization: SharedKey a:b":                                                  "a identity",
		" HTTP/1.1\r\nSignature-Input: s=(\"accept-encoding\")":                                      " br",
		"?X-Amz-SignedHeaders=accept-encoding%3Bif-none-match HTTP/1.1":                              "a br",
	} {
		if got := s.exchange(t, "GET /"+signed+"\r\nHost: a\r\nIf-None-Match: a\r\nAccept-Encoding: br\r\n\r\n"); got.body != want {
			t.Errorf("%q: the service got %q, want %q", signed, got.body, want)
		}
	}
}

func TestALongRequestWithAPlaceholderIsRefused(t *testing.T) {
	t.Parallel()
	s := newSidecar(t, at(refusing(t)), recordedIn(t, har(t), cassette.Auto))
	got := s.exchange(t, "POST / HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer REDACTED00000001\r\nContent-Length: 9999999\r\n\r\n")
	if !strings.Contains(got.body, "it carries a placeholder") {
		t.Error(got.body)
	}
}

func TestTheCassetteDoesNotAnswerARequestThatHasReachedTheService(t *testing.T) {
	t.Parallel()
	shared := recordedIn(t, har(t), cassette.Auto)
	newSidecar(t, to(service(t, func(*received) string { return ok })), shared).exchange(t, get(""))
	crashing := newUpstream(t, func(c *far) { c.request() })
	s := newSidecar(t, to(crashing), at(refusing(t)), shared)
	for range 4 { // either backend may be the first
		if got := s.exchange(t, get("")); got.StatusCode == 200 {
			t.Error("the failure is hidden")
		}
	}
}
