package combined

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
)

// A message is a body and the way in which it is sent.
type message struct {
	body    []byte
	chunked bool  // its length is not declared
	splits  []int // ascending offsets at which the sender pauses
	missing int   // bytes at the end that are never sent
}

func (m message) String() string {
	return fmt.Sprintf("%d of %d bytes split at %v", len(m.body)-m.missing, len(m.body), m.splits)
}

// truncate makes the sender break off before the end, if there is a body.
func (m *message) truncate(random *rand.Rand) {
	if len(m.body) > 0 {
		m.missing = []int{1, len(m.body), 1 + random.IntN(len(m.body))}[random.IntN(3)]
	}
}

var errTruncated = errors.New("the sender breaks off")

// write writes the body, and calls pause at each split. After errTruncated the caller must break off.
func (m message) write(to io.Writer, pause func()) error {
	w := splitWriter{to: to, splits: m.splits, pause: pause}
	if _, err := w.Write(m.body[:len(m.body)-m.missing]); err != nil || m.missing == 0 {
		return err
	}
	pause()
	return errTruncated
}

// A splitWriter pauses at given offsets of its output.
type splitWriter struct {
	to      io.Writer
	splits  []int
	pause   func()
	written int
}

func (w *splitWriter) Write(p []byte) (int, error) {
	start := w.written
	for len(w.splits) > 0 && w.splits[0] <= start+len(p) {
		if err := w.pass(p[w.written-start : w.splits[0]-start]); err != nil {
			return w.written - start, err
		}
		w.splits = w.splits[1:]
		w.pause()
	}
	err := w.pass(p[w.written-start:])
	return w.written - start, err
}

func (w *splitWriter) pass(p []byte) error {
	if len(p) == 0 {
		return nil
	}
	n, err := w.to.Write(p)
	w.written += n
	return err
}
