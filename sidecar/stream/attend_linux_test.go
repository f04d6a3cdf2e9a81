//go:build !portable

package stream_test

import (
	"testing"

	"outrider/integration/tools/poll"
	"outrider/sidecar/stream"
)

// A request that is served alone occupies the goroutine that delivers events.
func TestARequestServedAloneKeepsNoOtherWaiting(t *testing.T) {
	for name, wait := range map[string]func(l *stream.Loop, client, backend *stream.Conn, end <-chan struct{}){
		"it waits for its backend": func(_ *stream.Loop, client, backend *stream.Conn, _ <-chan struct{}) {
			_ = backend.Fill(1, client)
		},
		"it waits for another connection": func(_ *stream.Loop, _, backend *stream.Conn, _ <-chan struct{}) {
			_ = backend.Fill(1, nil)
		},
		"it waits for something else": func(l *stream.Loop, _, _ *stream.Conn, end <-chan struct{}) {
			l.Cover()
			<-end
		},
		"it computes for long and does not say so": func(_ *stream.Loop, _, _ *stream.Conn, end <-chan struct{}) {
			<-end
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := stream.NewLoop()
			l.AssumeProcessors(2)
			running(t, l)
			backend, far := pair(t, l)
			slow, slowClient := pair(t, l)
			other, otherClient := pair(t, l)
			end, alone := make(chan struct{}), make(chan bool, 1)
			h := &handler{idle: patience, serve: func() stream.Next {
				isAlone := slow.IsAlone()
				alone <- isAlone
				if isAlone {
					wait(l, slow, backend, end)
				}
				slow.Advance(1)
				_ = slow.Write([]byte("a"))
				return stream.Keep
			}}
			l.Start(slow, h)
			echo := echoing(other, 1)
			l.Start(other, echo)
			for slowClient.send("s"); !<-alone; slowClient.send("s") { // the first events of new connections may come together
				slowClient.expect("a")
				poll.Until(t, "an idle loop", func() bool { return l.Busy() == 0 })
				l.Trust()
			}
			for range 3 {
				otherClient.send("o")
				otherClient.expect("o")
			}
			far.send("x")
			close(end)
			slowClient.expect("a")
			otherClient.fin()
			slowClient.fin()
			echo.expectGone(t)
			h.expectGone(t)
		})
	}
}
