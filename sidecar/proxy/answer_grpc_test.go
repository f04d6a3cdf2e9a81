package proxy_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

// word is the message type of the test service.
type word = wrapperspb.StringValue

// echoService describes the test service `/test.Echo/Call`, as generated code would.
func echoService(call func(grpc.ServerStream) error) *grpc.ServiceDesc {
	return &grpc.ServiceDesc{
		ServiceName: "test.Echo", HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{{StreamName: "Call", ServerStreams: true, ClientStreams: true,
			Handler: func(_ any, stream grpc.ServerStream) error { return call(stream) }}},
	}
}

// newGRPCServer starts a backend that runs call for each gRPC call.
func newGRPCServer(t testing.TB, call func(grpc.ServerStream) error) netip.AddrPort {
	t.Helper()
	s := grpc.NewServer()
	s.RegisterService(echoService(call), nil)
	ln := listen(t)
	var serving sync.WaitGroup
	serving.Go(func() { _ = s.Serve(ln) })
	t.Cleanup(func() {
		s.Stop()
		serving.Wait()
	})
	return netip.MustParseAddrPort(ln.Addr().String())
}

func dialGRPC(t testing.TB, addr string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDisableRetry(),
		grpc.WithContextDialer(func(_ context.Context, addr string) (net.Conn, error) { return dial(addr, http2.NextProtoTLS) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func call(ctx context.Context, t testing.TB, conn *grpc.ClientConn, options ...grpc.CallOption) grpc.ClientStream {
	t.Helper()
	stream, err := conn.NewStream(ctx, &echoService(nil).Streams[0], "/test.Echo/Call", options...)
	if err != nil {
		t.Fatal(err)
	}
	return stream
}

// askGRPC sends words and returns those received and the final error.
func askGRPC(ctx context.Context, t testing.TB, conn *grpc.ClientConn, words ...string) ([]string, error) {
	t.Helper()
	stream := call(ctx, t, conn)
	for _, w := range words {
		if err := stream.SendMsg(&word{Value: w}); err != nil {
			break // RecvMsg returns the reason
		}
	}
	_ = stream.CloseSend()
	var got []string
	for {
		var w word
		if err := stream.RecvMsg(&w); errors.Is(err, io.EOF) {
			return got, nil
		} else if err != nil {
			return got, err
		}
		got = append(got, w.Value)
	}
}

func echoes(stream grpc.ServerStream) error {
	for {
		var w word
		if err := stream.RecvMsg(&w); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := stream.SendMsg(&w); err != nil {
			return err
		}
	}
}

func TestAllKindsOfGRPCCallsPass(t *testing.T) {
	t.Parallel()
	app := newGRPCServer(t, echoes)
	kept := new(book)
	sc := newSidecar(t, at(app), speaking(cluster.HTTP2), kept.option())
	conn := dialGRPC(t, sc.addr)
	for name, words := range map[string][]string{
		"unary": {"one"}, "nothing": nil, "a stream": {"one", "two", "three"}, "a large message": {strings.Repeat("x", 1<<20)},
	} {
		if got, err := askGRPC(within(t), t, conn, words...); err != nil || strings.Join(got, " ") != strings.Join(words, " ") {
			t.Errorf("%s: got %d words, %v", name, len(got), err)
		}
	}
	stream := call(within(t), t, conn) // alternating
	for i := range 20 {
		said, heard := &word{Value: fmt.Sprint(i)}, new(word)
		if err := stream.SendMsg(said); err != nil {
			t.Fatal(err)
		}
		if err := stream.RecvMsg(heard); err != nil || heard.Value != said.Value {
			t.Fatalf("got %q, %v", heard.Value, err)
		}
	}
	_ = stream.CloseSend()
	if err := stream.RecvMsg(new(word)); !errors.Is(err, io.EOF) {
		t.Errorf("the end is %v", err)
	}
	if got := kept.await(t, 5)[0]; got.path != "/test.Echo/Call" || got.method != "POST" || got.status != 200 {
		t.Errorf("told %+v", got)
	}
}

func TestGRPCMetadataAndStatusPass(t *testing.T) {
	t.Parallel()
	app := newGRPCServer(t, func(stream grpc.ServerStream) error {
		got, _ := metadata.FromIncomingContext(stream.Context())
		_ = stream.SetHeader(metadata.Pairs("x-head", got.Get("x-mine")[0], "x-bin", "\x00\xff"))
		stream.SetTrailer(metadata.Pairs("x-tail", "unannounced"))
		return status.Error(codes.FailedPrecondition, "not now: 100 %, é")
	})
	sc := newSidecar(t, at(app), speaking(cluster.HTTP2))
	var head, tail metadata.MD
	ctx := metadata.AppendToOutgoingContext(within(t), "x-mine", "1")
	stream := call(ctx, t, dialGRPC(t, sc.addr), grpc.Header(&head), grpc.Trailer(&tail))
	_ = stream.CloseSend()
	err := stream.RecvMsg(new(word))
	if s := status.Convert(err); s.Code() != codes.FailedPrecondition || s.Message() != "not now: 100 %, é" {
		t.Errorf("got %v", err)
	}
	head, _ = stream.Header()
	tail = stream.Trailer()
	if all := metadata.Join(head, tail); fmt.Sprint(all.Get("x-head"), all.Get("x-tail")) != "[1] [unannounced]" || all.Get("x-bin")[0] != "\x00\xff" {
		t.Errorf("got %v and %v", head, tail)
	}
}

func TestTrailersOnlyGRPCResponseGetsNoHTTP1Headers(t *testing.T) {
	t.Parallel()
	app := newGRPCServer(t, func(grpc.ServerStream) error { return status.Error(codes.NotFound, "no") })
	for name, backend := range map[string]option{"from the backend": at(app), "from the sidecar": at(refusing(t))} {
		t.Run(name, func(t *testing.T) {
			sc := newSidecar(t, backend, speaking(cluster.HTTP2))
			stream := call(within(t), t, dialGRPC(t, sc.addr))
			if err := stream.RecvMsg(new(word)); err == nil {
				t.Error("got a message")
			}
			if n := stream.Trailer().Get("content-length"); n != nil {
				t.Errorf("the metadata has content-length %q", n)
			}
		})
	}
}

func TestGRPCDeadlineAndCancellationReachTheBackend(t *testing.T) {
	t.Parallel()
	const attempts = 5
	began, over := make(chan struct{}, attempts+1), make(chan error, attempts+1)
	app := newGRPCServer(t, func(stream grpc.ServerStream) error {
		began <- struct{}{}
		<-stream.Context().Done()
		over <- stream.Context().Err()
		return stream.Context().Err()
	})
	sc := newSidecar(t, at(app), speaking(cluster.HTTP2))
	conn := dialGRPC(t, sc.addr)

	for n := 0; len(began) == 0; n++ { // on a busy machine, a deadline can pass before the call arrives
		if n == attempts {
			t.Fatal("no call has reached the backend")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second<<n)
		if _, err := askGRPC(ctx, t, conn, "x"); status.Code(err) != codes.DeadlineExceeded {
			t.Errorf("the client got %v", err)
		}
		cancel()
	}
	for len(began) > 0 {
		<-began
		<-over
	}
	ctx, cancel := context.WithCancel(t.Context())
	stream := call(ctx, t, conn)
	_ = stream.SendMsg(&word{Value: "x"})
	<-began
	cancel()
	if err := stream.RecvMsg(new(word)); status.Code(err) != codes.Canceled {
		t.Errorf("the client got %v", err)
	}
	<-over
}

func TestCallsOverOneConnectionAreSpreadOverTheBackends(t *testing.T) {
	t.Parallel()
	var calls [3]atomic.Int64
	var backends []netip.AddrPort
	for i := range calls {
		backends = append(backends, newGRPCServer(t, func(stream grpc.ServerStream) error {
			calls[i].Add(1)
			return echoes(stream)
		}))
	}
	sc := newSidecar(t, at(backends...), speaking(cluster.HTTP2))
	conn := dialGRPC(t, sc.addr)
	for range 30 {
		if _, err := askGRPC(within(t), t, conn, "x"); err != nil {
			t.Fatal(err)
		}
	}
	for i := range calls {
		if n := calls[i].Load(); n != 10 {
			t.Errorf("backend %d got %d of 30 calls", i, n)
		}
	}
	if n := sc.Clients(); n != 1 {
		t.Errorf("there are %d client connections", n)
	}
}

func TestProxyErrorsBecomeGRPCStatuses(t *testing.T) {
	t.Parallel()
	silent := newGRPCServer(t, func(stream grpc.ServerStream) error {
		<-stream.Context().Done()
		return nil
	})
	for _, row := range []struct {
		name    string
		options []option
		code    codes.Code
		says    string
	}{
		{"no backend", []option{speaking(cluster.HTTP2)}, codes.Unavailable, "outrider: cluster app has no usable backend (0 of 0)"},
		{"nobody listens", []option{at(refusing(t)), speaking(cluster.HTTP2)}, codes.Unavailable, "outrider: no connection to a backend of cluster app: refused"},
		{"no answer in time", []option{at(silent), speaking(cluster.HTTP2), policy(func(p *cluster.Policy) { p.Response = 50 * time.Millisecond })},
			codes.Unavailable, "outrider: a backend of cluster app did not respond: timeout after 50ms (timeouts.response)"},
		{"a cluster of HTTP/1.1", []option{at(refusing(t))}, codes.Unimplemented, "outrider: cluster app speaks HTTP/1.1 to its backends, and gRPC needs HTTP/2"},
		{"no route", []option{routed(asked{route: func(*proxy.Request) proxy.Decision {
			return proxy.Decision{Fault: &proxy.Fault{Status: 500, Type: "proxy_internal_error", Detail: "the script failed"}}
		}})}, codes.Internal, "outrider: the script failed"},
	} {
		t.Run(row.name, func(t *testing.T) {
			sc := newSidecar(t, row.options...)
			_, err := askGRPC(within(t), t, dialGRPC(t, sc.addr), "x")
			if s := status.Convert(err); s.Code() != row.code || !strings.HasPrefix(s.Message(), row.says) {
				t.Errorf("got %v %q", s.Code(), s.Message())
			}
		})
	}
}

func TestSummaryIncludesTheGRPCStatus(t *testing.T) {
	t.Parallel()
	app := newGRPCServer(t, func(stream grpc.ServerStream) error {
		var w word
		if err := stream.RecvMsg(&w); err != nil {
			return err
		}
		if w.Value == "late" {
			_ = stream.SendMsg(&w)
		}
		return status.Error(codes.NotFound, "none")
	})
	seen := make(chan string, 1)
	note := func(s *setup) {
		s.settings.OnDone = func(_ *proxy.Request, s *summary.Request) { seen <- fmt.Sprint(s.Status, " ", s.GRPC) }
	}
	for _, row := range []struct {
		name, ask, want string
		options         []option
	}{
		{"without a message", "early", "200 5", []option{at(app), speaking(cluster.HTTP2)}},
		{"after a message", "late", "200 5", []option{at(app), speaking(cluster.HTTP2)}},
		{"of our own", "", "200 14", []option{speaking(cluster.HTTP2)}},
		{"of the router", "", "200 7", fixed(proxy.Decision{Respond: &proxy.Respond{Status: 403}})(t)},
	} {
		_, _ = askGRPC(within(t), t, dialGRPC(t, newSidecar(t, append(row.options, note)...).addr), row.ask)
		if got := <-seen; got != row.want {
			t.Errorf("%s: %s, want %s", row.name, got, row.want)
		}
	}
}

func TestRouterResponseBecomesAGRPCStatus(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		respond proxy.Respond
		code    codes.Code
		message string
	}{
		{proxy.Respond{Status: 403, Body: "not für you\n", Header: [][2]string{{"Content-Type", "text/plain"}, {"X-Why", "tenant"}}}, codes.PermissionDenied, "not für you"},
		{proxy.Respond{Status: 503, Body: strings.Repeat("<p>", 1000), Header: [][2]string{{"X-Why", "tenant"}}}, codes.Unavailable, "Service Unavailable"},
		{proxy.Respond{Status: 200, Header: [][2]string{{"Content-Type", "application/grpc"}, {"Grpc-Status", "5"}, {"Grpc-Message", "none"}, {"X-Why", "tenant"}}}, codes.NotFound, "none"},
	} {
		sc := newSidecar(t, fixed(proxy.Decision{Respond: &row.respond})(t)...)
		var trailer metadata.MD
		err := dialGRPC(t, sc.addr).Invoke(within(t), "/test.Echo/Call", new(word), new(word), grpc.Trailer(&trailer))
		if s := status.Convert(err); s.Code() != row.code || s.Message() != row.message || len(trailer.Get("x-why")) != 1 {
			t.Errorf("%d: got %v %q with %v", row.respond.Status, s.Code(), s.Message(), trailer)
		}
	}
}

func TestACallWithTooMuchMetadataDoesNotDisturbOthersOnItsConnection(t *testing.T) {
	t.Parallel()
	sc := newSidecar(t, at(newGRPCServer(t, echoes)), speaking(cluster.HTTP2))
	ctx, conn := within(t), dialGRPC(t, sc.addr)
	other := call(ctx, t, conn)
	echo := func() error {
		if err := other.SendMsg(&word{Value: "x"}); err != nil {
			return err
		}
		return other.RecvMsg(new(word))
	}
	if err := echo(); err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{70_000, 100_000} {
		large := metadata.AppendToOutgoingContext(ctx, "x", strings.Repeat("x", size))
		err := conn.Invoke(large, "/test.Echo/Call", new(word), new(word))
		if s := status.Convert(err).Message(); !strings.Contains(s, "too large") && !strings.Contains(s, "maximum size") {
			t.Errorf("%d bytes: %v", size, err)
		}
		if err := echo(); err != nil {
			t.Errorf("the other call ended: %v", err)
		}
	}
}

// Clients call again after UNAVAILABLE, and not after the reset of a stream.
func TestACallThatLosesItsBackendIsUnavailable(t *testing.T) {
	t.Parallel()
	const message = "\x00\x00\x00\x00\x03\x0a\x01x"
	for name, row := range map[string]struct {
		sent  string
		words int
		code  codes.Code
	}{
		"before a message": {"", 0, codes.Unavailable},
		"after a message":  {message, 1, codes.Unavailable},
		"in a message":     {message + message[:6], 1, codes.Internal}, // grpc-go says so of every cut message
	} {
		t.Run(name, func(t *testing.T) {
			ctx, lost := within(t), make(chan struct{})
			app := frames(t, func(f *framer) {
				for id := range f.requests() {
					_ = f.head(id, false, ":status", "200", "content-type", "application/grpc")
					_ = f.WriteData(id, false, []byte(row.sent))
					select {
					case <-lost:
					case <-ctx.Done():
					}
					return
				}
			})
			sc := newSidecar(t, at(app), speaking(cluster.HTTP2))
			stream := call(ctx, t, dialGRPC(t, sc.addr))
			if _, err := stream.Header(); err != nil {
				t.Fatal(err)
			}
			for range row.words {
				if err := stream.RecvMsg(new(word)); err != nil {
					t.Fatal(err)
				}
			}
			close(lost)
			if err := stream.RecvMsg(new(word)); status.Code(err) != row.code {
				t.Errorf("got %v", err)
			}
		})
	}
}

func retryUnavailable(p *cluster.Policy) { p.RetryUnavailable = true }

func TestAnUnavailableCallIsRetriedOnlyIfThePolicySaysSo(t *testing.T) {
	t.Parallel()
	unavailable := func(grpc.ServerStream) error { return status.Error(codes.Unavailable, "going down") }
	for _, row := range []struct {
		name   string
		first  func(grpc.ServerStream) error
		policy func(*cluster.Policy)
		code   codes.Code
		calls  int64
	}{
		{"by default", unavailable, func(*cluster.Policy) {}, codes.Unavailable, 1},
		{"with retry_on", unavailable, retryUnavailable, codes.OK, 2},
		{"with retry_on, after a response message", func(stream grpc.ServerStream) error {
			_ = stream.SendMsg(&word{Value: "x"})
			return status.Error(codes.Unavailable, "going down")
		}, retryUnavailable, codes.Unavailable, 1},
		{"with retry_on, another status", func(grpc.ServerStream) error { return status.Error(codes.Internal, "no") }, retryUnavailable, codes.Internal, 1},
	} {
		t.Run(row.name, func(t *testing.T) {
			var calls atomic.Int64
			backend := func() netip.AddrPort {
				return newGRPCServer(t, func(stream grpc.ServerStream) error {
					if calls.Add(1) == 1 {
						return row.first(stream)
					}
					return echoes(stream)
				})
			}
			sc := newSidecar(t, at(backend(), backend(), backend()), speaking(cluster.HTTP2), policy(row.policy))
			_, err := askGRPC(within(t), t, dialGRPC(t, sc.addr), "x")
			if status.Code(err) != row.code || calls.Load() != row.calls {
				t.Errorf("got %v after %d calls", err, calls.Load())
			}
		})
	}
}

func TestTheClientGetsTheLastUnavailableResponse(t *testing.T) {
	t.Parallel()
	app := newGRPCServer(t, func(grpc.ServerStream) error { return status.Error(codes.Unavailable, "going down") })
	sc := newSidecar(t, at(app), speaking(cluster.HTTP2), policy(retryUnavailable))
	if _, err := askGRPC(within(t), t, dialGRPC(t, sc.addr), "x"); status.Convert(err).Message() != "going down" {
		t.Errorf("got %v", err)
	}
}

func TestGRPCWebIsAnOrdinaryRequest(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(up))
	request := newRequest2(t, "POST", "http://"+sc.addr+"/test.Echo/Call", http.NoBody)
	request.Header.Set("Content-Type", "application/grpc-web+proto")
	if response, body := ask2(t, newHTTP2Client(t), request); response.StatusCode != 200 || body != "ok" {
		t.Errorf("got %s %q", response.Status, body)
	}
}

// With protocol: auto and no TLS, nobody says which version of HTTP the backends speak.
func TestGRPCCallsUseHTTP2WhereOtherRequestsUseHTTP1(t *testing.T) {
	t.Parallel()
	versions := make(chan string, 1)
	both := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		versions <- r.Proto
		_, _ = io.WriteString(w, "ok")
	}))
	both.Config.Protocols = new(http.Protocols)
	both.Config.Protocols.SetHTTP1(true)
	both.Config.Protocols.SetUnencryptedHTTP2(true)
	both.Start()
	t.Cleanup(both.Close)
	sc := newSidecar(t, at(addressOf(both)), speaking(cluster.ByRequest))
	transport := &http.Transport{
		Protocols:   new(http.Protocols),
		DialContext: func(_ context.Context, _, addr string) (net.Conn, error) { return dial(addr, http2.NextProtoTLS) },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	call, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+sc.addr, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	call.Header.Set("Content-Type", "application/grpc")
	for range 3 {
		expectOK(t, sc.ask(t, getRoot))
		if got := <-versions; got != "HTTP/1.1" {
			t.Errorf("a GET came over %s", got)
		}
		response, err := transport.RoundTrip(call)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if got := <-versions; got != "HTTP/2.0" {
			t.Errorf("a call came over %s", got)
		}
	}
	calls := newSidecar(t, at(newGRPCServer(t, echoes)), speaking(cluster.ByRequest))
	if got, err := askGRPC(within(t), t, dialGRPC(t, calls.addr), "x"); err != nil || got[0] != "x" {
		t.Errorf("got %q, %v", got, err)
	}
}

// Otherwise a client could take backends out of rotation by calls that they do not understand.
func TestABackendWithoutHTTP2IsNotBlamedForGRPCCalls(t *testing.T) {
	faketime.Parallel(t)
	const refusal = "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n"
	for name, row := range map[string]struct {
		play    script
		timeout time.Duration
		calls   int // the end of the connection races with opening the stream and writing to it
		code    codes.Code
	}{
		"it responds with HTTP/1.1":   {func(c *far) { c.write(refusal) }, patience, 200, codes.Unimplemented},
		"it closes the connection":    {func(*far) {}, patience, 200, codes.Unavailable},
		"it waits for the rest of it": {func(c *far) { _, _ = io.Copy(io.Discard, c.nc) }, 50 * time.Millisecond, 1, codes.Unavailable},
	} {
		t.Run(name, func(t *testing.T) {
			told := new(failures)
			sc := newSidecar(t, to(newUpstream(t, func(c *far) {
				_, _ = io.ReadFull(c.nc, make([]byte, len(http2.ClientPreface)))
				row.play(c)
			})), speaking(cluster.ByRequest), told.option(),
				policy(func(p *cluster.Policy) { p.Response = row.timeout }))
			conn := dialGRPC(t, sc.addr)
			for range row.calls {
				if _, err := askGRPC(within(t), t, conn, "x"); status.Code(err) != row.code {
					t.Errorf("got %v", err)
				}
			}
			if errs := told.all(); len(errs) > 0 {
				t.Errorf("calls count as failures of the backend: %v", errs)
			}
		})
	}
}

func TestRoutersTimeoutAppliesToACallWithoutADeadline(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := beforeFrames(t, func(*framer, uint32) {})
		sc.reroute(decided{proxy.Decision{Cluster: sc.cluster, Timeout: 3 * time.Second}})
		f, began := openFrames(t, sc.addr), time.Now()
		f.beginCall(1, true)
		if got := f.hear(1); got.field("grpc-status") != "4" {
			t.Errorf("got %+v, want DEADLINE_EXCEEDED", got)
		}
		expectElapsed(t, began, 3*time.Second, time.Second)
	})
}
