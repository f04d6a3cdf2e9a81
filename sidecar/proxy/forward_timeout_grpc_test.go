package proxy_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"outrider/sidecar/cluster"
)

// quick sets a short response timeout that is marked as the default.
func quick(p *cluster.Policy) {
	p.Response, p.ResponseByDefault, p.Retries = 50*time.Millisecond, true, 0
}

func TestACallMayBeSilentBeforeItsFirstMessage(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	app := newGRPCServer(t, func(stream grpc.ServerStream) error {
		<-release
		return echoes(stream)
	})
	sc := newSidecar(t, at(app), speaking(cluster.HTTP2), policy(quick))
	stream := call(within(t), t, dialGRPC(t, sc.addr))
	if err := stream.SendMsg(&word{Value: "x"}); err != nil {
		t.Fatal(err)
	}
	plain, _ := ask2(t, newHTTP2Client(t), newRequest2(t, http.MethodPost, "http://"+sc.addr+"/test.Echo/Call", nil))
	if plain.StatusCode != http.StatusGatewayTimeout && plain.StatusCode != http.StatusUnsupportedMediaType {
		t.Fatalf("a request that is no call got %s", plain.Status)
	}
	close(release)
	var got word
	if err := stream.RecvMsg(&got); err != nil || got.Value != "x" {
		t.Errorf("got %q, %v", got.Value, err)
	}
}

func TestIdleGRPCCallEndsWithoutBlamingTheBackend(t *testing.T) {
	scenario(t, func(t *testing.T) {
		silent := newGRPCServer(t, func(stream grpc.ServerStream) error {
			<-stream.Context().Done()
			return nil
		})
		failed := new(failures)
		sc := newSidecar(t, at(silent), speaking(cluster.HTTP2), failed.option(), policy(quick), policy(func(p *cluster.Policy) { p.StreamIdle = 300 * time.Millisecond }))
		_, err := askGRPC(within(t), t, dialGRPC(t, sc.addr), "x")
		if s := status.Convert(err); s.Code() != codes.Unavailable || !strings.Contains(s.Message(), "stream_idle") {
			t.Errorf("got %v", err)
		}
		if errs := failed.all(); len(errs) != 0 {
			t.Errorf("the backend is blamed: %v", errs)
		}
	})
}

func TestGRPCCallEndsAtTheClientsGRPCTimeout(t *testing.T) {
	scenario(t, func(t *testing.T) {
		silent := frames(t, func(f *framer) {
			for range f.requests() { // the backend itself knows no timeouts
			}
		})
		sc := newSidecar(t, at(silent), speaking(cluster.HTTP2), policy(quick))
		for timeout, want := range map[string]string{"100m": "100ms", "200000u": "200ms", "00000001S": "1s"} {
			request := newRequest2(t, http.MethodPost, "http://"+sc.addr+"/test.Echo/Call", strings.NewReader("\x00\x00\x00\x00\x00"))
			request.Header.Set("Content-Type", "application/grpc")
			request.Header.Set("Grpc-Timeout", timeout)
			answer, _ := ask2(t, newHTTP2Client(t), request)
			if message := answer.Header.Get("Grpc-Message"); answer.Header.Get("Grpc-Status") != "4" || !strings.Contains(message, want) {
				t.Errorf("%s: status %s, %q", timeout, answer.Header.Get("Grpc-Status"), message)
			}
		}
	})
}
