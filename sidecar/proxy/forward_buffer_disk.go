package proxy

import (
	"bufio"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/spool"
	"outrider/sidecar/internal/wire/stream"
)

// bufferWithDisk reads the whole request body. It leaves it in x.early if it fits in memory, and otherwise
// in a file of x.replay.
func (x *forwarding) bufferWithDisk() error {
	c := collector{x: x, size: int64(len(x.early.content))}
	if err := c.collect(); err != nil {
		c.file.Release() // other uploads need the space before this client has its response
		return err
	}
	x.req.SetLength(c.size)
	x.early.end = nil
	x.replay.SetFile(c.file)
	return nil
}

// collector keeps a request body in memory while it fits there, and then moves it to a file.
type collector struct {
	x    *forwarding
	size int64         // size counts the bytes of the body so far.
	file *spool.File   // file is nil while the body is in memory.
	out  *bufio.Writer // out joins small chunks on their way to the file.
}

// collect reads the body, beginning with the part that was read for an earlier decision.
func (c *collector) collect() error {
	earlier := c.x.sentBody()
	c.x.forgetSent()
	if err := c.add(earlier); err != nil {
		return err
	}
	err := c.x.readPieces(c.await, func(piece []byte) (bool, error) { return true, c.add(piece) })
	if err != nil || c.file == nil {
		return err
	}
	return c.x.diskFault(c.out.Flush())
}

// await waits for the next piece. A body on the disk costs little memory, so its client may pause for longer.
func (c *collector) await() error {
	x, limits := c.x, &c.x.settings.Limits
	if c.file == nil || limits.DiskPause <= limits.HeadTimeout {
		return x.awaitPiece()
	}
	if err := x.awaitData(limits.HeadTimeout); !errors.Is(err, errSilent) {
		return err
	}
	upload := x.server.paused.add(x.client, c.file)
	if x.server.budget.Waiting() > 0 || x.server.draining.Load() {
		x.server.paused.evictAll()
	}
	err := x.awaitData(limits.DiskPause - limits.HeadTimeout)
	if evicted := x.server.paused.remove(upload); evicted {
		c.file = nil
		return x.server.uploadEvicted(limits.HeadTimeout)
	}
	return silenceAs(err, limits.DiskPause, "the default for a body on disk; limits.head_timeout replaces it")
}

// add appends a piece of the body.
func (c *collector) add(piece []byte) error {
	x := c.x
	c.size += int64(len(piece))
	least := max(c.size, x.req.Body().Length)
	if least > max(x.settings.Limits.space().Size, x.longestInMemory()) {
		return x.tooLargeForDisk()
	}
	if c.file == nil {
		if c.keepInMemory(piece, least) {
			return nil
		}
		if err := c.moveToFile(); err != nil {
			return err
		}
	}
	_, err := c.out.Write(piece)
	return x.diskFault(err)
}

// moreRoom is the remedy if the temporary directory cannot take a body.
const moreRoom = "for more room, set state_dir and limits.disk_buffers"

func (x *forwarding) tooLargeForDisk() *Fault {
	limits := &x.settings.Limits
	if limits.Disk > 0 {
		return bodyTooLarge(limits.Disk, "limits.disk_buffers")
	}
	return bodyTooLarge(max(limits.Temporary.Size, x.longestInMemory()), moreRoom)
}

// keepInMemory appends a piece of a body that has at least this length. It reports false if that does not fit.
func (c *collector) keepInMemory(piece []byte, least int64) bool {
	x := c.x
	leavesRoom := x.client.stream != nil && x.server.budget.IsShort() // for the windows of HTTP/2, which cannot wait
	if least <= x.longestInMemory() && !leavesRoom && x.keepEarly(piece) {
		return true
	}
	if least > stream.BodyBuffer {
		return false
	}
	x.early.content = append(x.early.content, piece...) // a login must not depend on the room that uploads leave
	return true
}

func (c *collector) moveToFile() error {
	x, limits := c.x, &c.x.settings.Limits
	space := limits.space()
	if space.Size == 0 {
		return noMemoryForBody()
	}
	c.file = x.server.disk.NewFile(spool.Options{
		Dir: space.Dir, Budget: space.Size, Wait: limits.HeadTimeout, Reclaim: x.server.paused.takeOldest,
	})
	c.out = bufio.NewWriterSize(c.file, stream.SmallBuffer)
	start := x.early.content
	defer x.releaseEarly()
	_, err := c.out.Write(start)
	return x.diskFault(err)
}

// longestInMemory returns the length of the longest body that fits in memory while no other one is there.
func (r *Request) longestInMemory() int64 {
	if all := r.server.budget.Bodies.Size(); all > 0 {
		return min(all, r.MaxBody())
	}
	return r.MaxBody()
}

// diskFault logs an error of a request body's file, and returns the fault; nil if err is nil.
func (x *forwarding) diskFault(err error) error {
	if err == nil {
		return nil
	}
	const message = "cannot buffer a request body"
	return &Fault{
		Status: http.StatusServiceUnavailable, Type: "proxy_internal_response", RetryAfter: true,
		Detail: message + ": " + x.warnOfDisk(message, err), Err: err,
	}
}

// warnOfDisk logs an error of a body's file. It returns the reason for the client, which names no directory.
func (x *forwarding) warnOfDisk(message string, err error) string {
	reason, logged := stateDirReason(err), err.Error()
	if limits := &x.settings.Limits; limits.Disk == 0 {
		reason = temporaryDirReason(err) + "; " + moreRoom
		logged = limits.Temporary.Dir + ": " + reason
	}
	x.server.warnings.Warn(message+reason, logrus.Fields{"cluster": x.decision.Cluster.Name(), "reason": logged}, message)
	return reason
}

func stateDirReason(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return "state_dir: " + errno.Error()
	}
	if errors.Is(err, spool.ErrBudget) || errors.Is(err, spool.ErrFull) || errors.Is(err, spool.ErrSlow) {
		return err.Error()
	}
	return "the file in state_dir is unusable"
}

func temporaryDirReason(err error) string {
	switch errno, isErrno := errors.AsType[syscall.Errno](err); {
	case isErrno:
		return "the temporary directory is unusable: " + errno.Error()
	case errors.Is(err, spool.ErrSlow):
		return "the disk of the temporary directory is too slow"
	}
	return "the room in the temporary directory is used up"
}

// writeFile sends a body from the disk, and reports whether the backend has accepted all of it.
func (u *upload) writeFile(file *spool.File) (bool, error) {
	buf := u.x.server.loop.Buffers().Lend(stream.BodyBuffer)
	defer buf.Release()
	for sent := int64(0); sent < file.Size(); {
		piece := buf.B[:min(int64(len(buf.B)), file.Size()-sent)]
		if _, err := file.ReadAt(piece, sent); err != nil {
			return false, u.x.diskFault(err)
		}
		if u.received(); !u.write(piece) {
			return false, nil
		}
		sent += int64(len(piece))
	}
	return true, nil
}

// pausedUploads holds the uploads on disk that have been silent for Limits.HeadTimeout. They may go on waiting
// only while no other request needs their disk space, memory or connection, and the server does not stop. Any
// goroutine may use it.
type pausedUploads struct {
	count atomic.Int64 // count is the length of all, for callers that do not take the lock.

	// mu guards all, which begins with the oldest.
	mu  sync.Mutex
	all []*pausedUpload
}

type pausedUpload struct {
	client *client
	file   *spool.File
}

// add hands over the file of an upload, which its exchange must not use until remove.
func (p *pausedUploads) add(c *client, file *spool.File) *pausedUpload {
	if c.stream != nil {
		c.stream.carrier.pausedUploads.Add(1)
	}
	u := &pausedUpload{c, file}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = append(p.all, u)
	p.count.Add(1)
	return u
}

// remove ends the pause. It reports whether the upload was evicted, and has lost its file.
func (p *pausedUploads) remove(u *pausedUpload) (evicted bool) {
	if st := u.client.stream; st != nil {
		st.carrier.pausedUploads.Add(-1)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.all, u)
	if i < 0 {
		u.client.conn.Continue() // for the response
		return true
	}
	p.delete(i)
	return false
}

// makeRoom lets a new request take the place of an upload, if memory is so short that pacing begins.
func (p *pausedUploads) makeRoom(memory *budget.Budget) {
	if p.count.Load() > 0 && memory.IsShort() {
		p.evict()
	}
}

// evictAll is called when a request waits for memory, or the server stops.
func (p *pausedUploads) evictAll() {
	for p.count.Load() > 0 {
		p.evict()
	}
}

// evict ends the oldest upload. It reports false if there is none.
func (p *pausedUploads) evict() bool {
	file := p.takeOldest()
	file.Release()
	return file != nil
}

// takeOldest ends the oldest upload, and returns its file for the caller to release; nil if there is none.
func (p *pausedUploads) takeOldest() *spool.File {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.all) == 0 {
		return nil
	}
	u := p.all[0]
	p.delete(0)
	u.client.conn.Stop()
	return u.file
}

func (p *pausedUploads) delete(i int) {
	p.all = slices.Delete(p.all, i, i+1)
	p.count.Add(-1)
}

var (
	errEvicted       = errors.New("other requests need the room")
	errEvictedAtStop = errors.New("the sidecar is stopping")
)

// uploadEvicted returns the fault of an upload that has given way after this time.
func (s *Server) uploadEvicted(silence time.Duration) *Fault {
	reason := errEvicted
	if s.draining.Load() {
		reason = errEvictedAtStop
	}
	fault := requestTooSlow(silence, "limits.head_timeout, because "+reason.Error())
	fault.Err = reason
	return fault
}

// KeepsPause tells the client's HTTP/2 session whether an upload waits for it, although it answers no PING.
func (c *client) KeepsPause() bool { return c.pausedUploads.Load() > 0 }
