package logsink

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// Output is the destination of a [Writer].
type Output struct {
	to      io.Writer
	file    *os.File // nil unless Open has opened it
	inUse   bool     // the writing goroutine closes it; guarded by Writer.mu
	partial bool     // the last write ended within a line; used only by the writing goroutine
}

// Stream returns an Output to a stream that stays open, such as standard error.
func Stream(to io.Writer) *Output { return &Output{to: to} }

// Open opens a file for appending, and creates it if it does not exist. It does not wait for the
// reader of a named pipe.
func Open(path string) (*Output, error) {
	if path == "/dev/stderr" { // it cannot be opened again if it is a socket, or belongs to another user
		return Stream(os.Stderr), nil
	}
	mode := os.O_WRONLY
	if info, err := os.Stat(path); err == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		mode = os.O_RDWR // opening it only for writing would block until there is a reader (fifo(7))
	}
	file, err := os.OpenFile(path, mode|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return nil, err
	}
	return &Output{to: file, file: file}, nil
}

// Close closes the file. It does nothing for a stream.
func (o *Output) Close() {
	if o != nil && o.file != nil {
		_ = o.file.Close()
	}
}

// write writes a batch of lines and returns the number of written bytes. If the previous write
// ended within a line, it ends that line first.
func (o *Output) write(batch []byte) (n int, err error) {
	if len(batch) == 0 {
		return 0, nil
	}
	if o.partial {
		if _, err = o.writeAll([]byte("\n")); err != nil {
			return 0, err
		}
	}
	n, err = o.writeAll(batch)
	o.partial = n > 0 && batch[n-1] != '\n'
	return n, err
}

// retryAfter is the time between two attempts on a full stream in non-blocking mode.
const retryAfter = 10 * time.Millisecond

// writeAll also handles a stream in non-blocking mode, which standard error can be in because
// another process has changed the pipe or terminal that both share.
func (o *Output) writeAll(batch []byte) (written int, err error) {
	for {
		n, err := o.to.Write(batch[written:])
		written += n
		if !errors.Is(err, syscall.EAGAIN) {
			return written, err
		}
		time.Sleep(retryAfter)
	}
}
