//go:build !portable

package stream

import (
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Pipe moves bytes from one connection to another inside the kernel (splice(2)). That
// saves the copies to and from user space, which are half of the cost of long bodies. One
// goroutine fills the pipe, and empties it before it fills it again.
type Pipe struct {
	loop *Loop
	r, w int
	size int64 // capacity in bytes
	held int   // bytes in the pipe
}

// pipes holds the unused pipes. The zero value is ready to use.
type pipes struct {
	mu     sync.Mutex // guards free and closed
	free   []*Pipe
	closed bool
}

// usualPipe is the capacity of a pipe in bytes, unless the user has very many of them
// (Linux, pipe(7)).
const usualPipe = 64 << 10

// maxFreePipes bounds how many unused pipes are kept; each has two descriptors.
const maxFreePipes = 32

// LendPipe returns a pipe between two connections, which the caller has to release. Its
// capacity counts as lent memory until then. LendPipe returns nil if the bytes have to
// pass through user space instead: one of the connections is encrypted, translated or not in the poller, no
// descriptors are left, or the memory limit has room for a buffer only.
func (l *Loop) LendPipe(from, to *Conn) *Pipe {
	source, reads := from.transport.(*polled)
	target, writes := to.transport.(*polled)
	translated := from.translation != nil || to.translation != nil
	if !reads || !writes || source.secure != nil || target.secure != nil || translated || !l.budget.Fits(usualPipe) {
		return nil
	}
	p := l.pipes.take()
	if p == nil {
		p = l.newPipe()
	}
	if p != nil {
		l.buffers.lent.Add(p.size)
	}
	return p
}

func (l *Loop) newPipe() *Pipe {
	var ends [2]int
	if unix.Pipe2(ends[:], unix.O_NONBLOCK|unix.O_CLOEXEC) != nil {
		return nil
	}
	size, err := unix.FcntlInt(uintptr(ends[0]), unix.F_GETPIPE_SZ, 0)
	if err != nil {
		size = usualPipe
	}
	return &Pipe{loop: l, r: ends[0], w: ends[1], size: int64(size)}
}

// take removes and returns an unused pipe; nil if there is none.
func (ps *pipes) take() *Pipe {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	last := len(ps.free) - 1
	if last < 0 {
		return nil
	}
	p := ps.free[last]
	ps.free = ps.free[:last]
	return p
}

// Release gives the pipe back and drops its remaining content.
func (p *Pipe) Release() {
	p.loop.buffers.lent.Add(-p.size)
	ps := &p.loop.pipes
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p.held > 0 || ps.closed || len(ps.free) >= maxFreePipes {
		p.close()
		return
	}
	ps.free = append(ps.free, p)
}

func (p *Pipe) close() {
	_ = unix.Close(p.r)
	_ = unix.Close(p.w)
}

// close closes the unused pipes now, and the others when they are released.
func (ps *pipes) close() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.closed = true
	for _, p := range ps.free {
		p.close()
	}
	ps.free = nil
}

// FillPipe reads into a pipe: it waits for input and moves at most limit bytes. Bytes and
// the pipe must be empty.
func (c *Conn) FillPipe(p *Pipe, limit int64, other *Conn) (int, error) {
	if c.readErr != nil {
		return 0, c.readErr
	}
	n, err := c.transport.(*polled).readInto(storage{pipe: p, limit: limit}, other)
	return n, c.noteRead(0, err)
}

// WritePipe writes all bytes of a pipe.
func (c *Conn) WritePipe(p *Pipe) error {
	return c.transport.(*polled).writeFrom(&storage{pipe: p})
}

// storage is the memory or the pipe that is read into or written from.
type storage struct {
	memory []byte
	pipe   *Pipe
	limit  int64 // most bytes that a pipe may take
}

func (v storage) read(fd int) (n int, errno syscall.Errno) {
	if v.pipe == nil {
		return readFD(fd, v.memory)
	}
	n, errno = spliceFD(fd, v.pipe.w, v.limit)
	v.pipe.held += n
	return n, errno
}

// mayHaveMore reports whether there may be more input after a read of n bytes. For a pipe
// only the kernel knows how much fits, so the answer is yes.
func (v storage) mayHaveMore(n int) bool {
	if v.pipe == nil {
		return n == len(v.memory)
	}
	return n > 0
}

func (v *storage) write(fd int) (n int, errno syscall.Errno) {
	if v.pipe == nil {
		n, errno = writeFD(fd, v.memory)
		v.memory = v.memory[n:]
		return n, errno
	}
	n, errno = spliceFD(v.pipe.r, fd, int64(v.pipe.held))
	v.pipe.held -= n
	return n, errno
}

func (v *storage) remaining() int {
	if v.pipe == nil {
		return len(v.memory)
	}
	return v.pipe.held
}
