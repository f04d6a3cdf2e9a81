//go:build !portable

package proxy_test

import (
	"io"
	"strings"
	"testing"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy"
)

func TestFullContainerResetsClientsThatDoNotReadAndSaysSo(t *testing.T) {
	for name, c := range map[string]struct{ request, response string }{
		"tunnels":   {upgrading, upgraded},
		"downloads": {getRoot, "HTTP/1.1 200 OK\r\nContent-Length: 9999999999\r\n\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			up := newUpstream(t, func(far *far) {
				if far.request().URL.Path == "/echo" {
					far.write(upgraded)
					_, _ = io.Copy(far.nc, far.nc)
					return
				}
				far.write(c.response)
				for piece := make([]byte, 64<<10); ; {
					if _, err := far.nc.Write(piece); err != nil {
						return
					}
				}
			})
			memory, causes := new(container), make(chan string, 10)
			sc := newSidecar(t, to(up), inCleartext, memory.option, func(s *setup) {
				s.options.Loop = stream.NewLoop()
				s.settings.OnDone = func(_ *proxy.Request, done *summary.Request) {
					if done.Err != nil {
						done.Note = done.Err.Error()
					}
					if done.By == summary.ByProxy {
						causes <- done.Note
					}
				}
			})
			reader := dialRaw(t, sc.addr).send(strings.Replace(upgrading, "/chat", "/echo", 1))
			reader.head()
			for range 4 {
				dialRaw(t, sc.addr).send(c.request).head()
			}
			memory.fillTo(63)
			until(t, "a client is reset", func() bool {
				reader.send("ping").expect("ping")
				return len(causes) > 0
			})
			if cause := <-causes; !strings.Contains(cause, "has reset one of the slowest clients") {
				t.Errorf("the report says %q", cause)
			}
			reader.send("ping").expect("ping")
		})
	}
}
