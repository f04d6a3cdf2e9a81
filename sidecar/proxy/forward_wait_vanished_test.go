package proxy_test

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/memnet"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy"
)

// vanishing is a connection that ends as the kernel ends one whose keepalive probes get no answer.
type vanishing struct{ *memnet.Conn }

func (c vanishing) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if errors.Is(err, io.EOF) {
		err = &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ETIMEDOUT)}
	}
	return n, err
}

func TestAVanishedBackendIsNotTakenForATimeoutOfTheCluster(t *testing.T) {
	faketime.Parallel(t)
	for name, sent := range map[string]string{"before its response": "", "during a stream": eventStreamHead} {
		runRow(t, name, true, func(t *testing.T) {
			up := newUpstream(t, func(c *far) {
				c.request()
				c.write(sent)
			})
			errs := make(chan error, 1)
			sc := newSidecar(t, to(up), func(s *setup) {
				s.settings.OnDone = func(_ *proxy.Request, r *summary.Request) { errs <- r.Err }
				s.options.Loop = stream.NewLoopOn(func(ctx context.Context, network, address string) (net.Conn, error) {
					c, err := memnet.Of(t).Dial(ctx, network, address)
					if err != nil {
						return nil, err
					}
					return vanishing{c.(*memnet.Conn)}, nil
				})
			})
			dialRaw(t, sc.addr).send(getRoot)
			if err := <-errs; err == nil || !strings.Contains(err.Error(), "is dead") {
				t.Errorf("the request has ended with %v", err)
			}
		})
	}
}
