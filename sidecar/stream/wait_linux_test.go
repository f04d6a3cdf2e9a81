//go:build !portable

package stream_test

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"outrider/integration/tools/poll"
	"outrider/sidecar/stream"
)

// direct returns a loop that waits directly, and a client whose requests have led to that.
func direct(t *testing.T) (*stream.Loop, far) {
	t.Helper()
	return directOn(t, 2)
}

func directOn(t *testing.T, processors int) (l *stream.Loop, client far) {
	t.Helper()
	l = stream.NewLoop()
	l.AssumeProcessors(processors)
	l.CountAllAsShort()
	running(t, l)
	c, client := pair(t, l)
	h := echoing(c, 1)
	l.Start(c, h)
	t.Cleanup(func() {
		client.fin()
		h.expectGone(t)
	})
	ping(t, l, client)
	return l, client
}

// The runtime does not say which epoll is its own. If the wrong one was watched, others would wait longer
// for their events while there is only one processor.
func TestTheEpollOfTheRuntimeIsWatchedDuringDirectWaits(t *testing.T) {
	l, _ := directOn(t, 1)
	ln := listen(t) // the runtime watches its descriptor
	defer ln.Close()
	raw, err := ln.(*net.TCPListener).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := raw.Control(func(fd uintptr) {
		if !l.WatchesEpollWith(int(fd)) {
			t.Error("it does not watch the epoll with this listener")
		}
	}); err != nil {
		t.Fatal(err)
	}
}

// Direct waits keep a single processor from everything else.
func TestWithASingleProcessorAllClientsAndTimersGetTheirTurn(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	l := stream.NewLoop()
	l.AssumeProcessors(1)
	l.CountAllAsShort()
	running(t, l)
	var clients sync.WaitGroup
	for range 3 {
		c, client := pair(t, l)
		h := echoing(c, 1)
		l.Start(c, h)
		clients.Go(func() {
			for range 1000 {
				client.send("p")
				client.expect("p")
			}
			timer := make(chan struct{})
			time.AfterFunc(time.Millisecond, func() { close(timer) })
			<-timer
			client.fin()
			h.expectGone(t)
		})
	}
	clients.Wait()
}

// ping sends requests until the loop waits directly.
func ping(t *testing.T, l *stream.Loop, client far) {
	t.Helper()
	for end := time.Now().Add(patience); !l.WaitsDirectly(); {
		if time.Now().After(end) {
			t.Fatal("the loop never waits directly")
		}
		client.send("p")
		client.expect("p")
	}
}

func TestADirectWaitEndsForEveryReason(t *testing.T) {
	for name, ends := range map[string]func(t *testing.T, l *stream.Loop, client far){
		"another client sends a request": func(t *testing.T, l *stream.Loop, _ far) {
			c, other := pair(t, l)
			h := echoing(c, 1)
			l.Start(c, h)
			other.send("o")
			other.expect("o")
			other.fin()
			h.expectGone(t)
		},
		"a read takes too long": func(t *testing.T, l *stream.Loop, _ far) {
			backend, _ := pair(t, l)
			backend.SetReadLimit(brief)
			expectError(t, begin(func() error { return backend.Fill(1, nil) }), stream.ErrTimeout)
		},
		"a read is stopped": func(t *testing.T, l *stream.Loop, _ far) {
			backend, _ := pair(t, l)
			read := begin(func() error { return backend.Fill(1, nil) })
			backend.Stop()
			expectError(t, read, stream.ErrStopped)
		},
		"nothing happens": func(t *testing.T, l *stream.Loop, _ far) {
			poll.Until(t, "the end of direct waits", func() bool { return !l.WaitsDirectly() })
		},
		"the loop ends": func(*testing.T, *stream.Loop, far) {},
	} {
		for _, processors := range []int{1, 2} {
			t.Run(fmt.Sprintf("%s, processors: %d", name, processors), func(t *testing.T) {
				l, client := directOn(t, processors)
				ends(t, l, client)
				client.send("a")
				client.expect("a")
			})
		}
	}
}

// A request that is alone waits for its backend on the goroutine that attends.
func TestARequestAloneGetsItsResponseByADirectWait(t *testing.T) {
	for name, end := range map[string]struct {
		by   func(backend *stream.Conn, far far)
		want error
	}{
		"the backend answers":    {func(_ *stream.Conn, far far) { far.send("x") }, nil},
		"the request is stopped": {func(backend *stream.Conn, _ far) { backend.Stop() }, stream.ErrStopped},
		"the time is over":       {func(*stream.Conn, far) {}, stream.ErrTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			l, first := direct(t)
			backend, far := pair(t, l)
			if end.want == stream.ErrTimeout { //nolint:errorlint // never wrapped
				backend.SetReadLimit(brief)
			}
			c, client := pair(t, l)
			asked, result := make(chan struct{}), make(chan error, 1)
			h := &handler{idle: patience, serve: func() stream.Next {
				c.Advance(1)
				close(asked)
				result <- backend.Fill(1, c)
				return stream.Keep
			}}
			l.Start(c, h)
			ping(t, l, first)
			client.send("r")
			<-asked
			end.by(backend, far)
			expectError(t, result, end.want)
			client.fin()
			h.expectGone(t)
		})
	}
}

// To return to the usual waits takes a descriptor.
func TestADirectWaitContinuesWhileNoDescriptorIsFree(t *testing.T) {
	l, client := direct(t)
	unlimit := limitFiles(t, 0)
	var taken []int
	expectStuck(t, l, client, func() { // the loops of other tests may have freed some late
		for fd, err := duplicate(); err == nil; fd, err = duplicate() {
			taken = append(taken, fd)
		}
	})
	for _, fd := range taken {
		_ = unix.Close(fd)
	}
	unlimit()
	poll.Until(t, "the end of direct waits", func() bool { return !l.WaitsDirectly() })
}

func TestALoopThatFindsTooFewDescriptorsKeepsNone(t *testing.T) {
	for more := 1; more <= 2; more++ {
		before := lowestFree(t)
		unlimit := limitFiles(t, more)
		stream.NewLoop()
		unlimit()
		if after := lowestFree(t); after > before {
			t.Errorf("with %d descriptors, number %d is still open", more, before)
		}
	}
}

// The kernel limits the registrations in all epolls of a user. Here it refuses one because epolls
// contain each other too deeply.
func TestADirectWaitContinuesWhileTheRuntimeCannotWatchTheEpoll(t *testing.T) {
	l, client := direct(t)
	var nested [4]*os.File // each is in the next one
	for i := range nested {
		fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
		if err != nil {
			t.Fatal(err)
		}
		nested[i] = os.NewFile(uintptr(fd), "epoll")
		defer nested[i].Close()
		if i == 0 {
			continue
		}
		if err := unix.EpollCtl(fd, unix.EPOLL_CTL_ADD, int(nested[i-1].Fd()), &unix.EpollEvent{}); err != nil {
			t.Fatal(err)
		}
	}
	outermost := nested[len(nested)-1]
	expectStuck(t, l, client, func() { _ = l.Contain(outermost) })
	_ = outermost.Close()
	poll.Until(t, "the end of direct waits", func() bool { return !l.WaitsDirectly() })
	client.send("a")
	client.expect("a")
}

// limitFiles allows only this many more open files until the result is called.
func limitFiles(t *testing.T, more int) (unlimit func()) {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	set := func(most uint64) {
		if err := syscall.Setrlimit(unix.RLIMIT_NOFILE, &syscall.Rlimit{Cur: most, Max: limit.Max}); err != nil {
			t.Fatal(err)
		}
	}
	set(uint64(lowestFree(t) + more))
	unlimit = sync.OnceFunc(func() { set(limit.Cur) })
	t.Cleanup(unlimit)
	return unlimit
}

func lowestFree(t *testing.T) int {
	t.Helper()
	fd, err := duplicate()
	if err != nil {
		t.Fatal(err)
	}
	_ = unix.Close(fd)
	return fd
}

func duplicate() (int, error) { return unix.FcntlInt(0, unix.F_DUPFD_CLOEXEC, 0) }

// expectStuck expects that requests are served although the usual waits cannot begin again, which
// prevent sees to.
func expectStuck(t *testing.T, l *stream.Loop, client far, prevent func()) {
	t.Helper()
	poll.Until(t, "an attempt to return", func() bool {
		ping(t, l, client)
		prevent()
		return l.CannotReturn()
	})
	for range 3 {
		client.send("a")
		client.expect("a")
	}
	if !l.WaitsDirectly() {
		t.Error("the usual waits have begun")
	}
}
