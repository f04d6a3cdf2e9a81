package cassette

import (
	"io"
	"strconv"
	"strings"
	"time"

	"outrider/sidecar/internal/wire/http1"
)

// Playback yields a recorded response as HTTP/1.1, with the pauses of its events. Only one goroutine may use it.
type Playback struct {
	parts []part
	due   time.Time   // end of the current pause; zero if there is none
	timer *time.Timer // of that pause
}

// part is a piece of a response that arrives at once.
type part struct {
	pause time.Duration // before it
	text  []byte
}

// interruptedWait is the time for which an interrupted event stream stays open after its last event, so that a
// client can leave there as it did during the recording.
const interruptedWait = 3 * time.Second

// Playback returns a copy of the response to be played. toHead says that it has no body. No pause is longer than
// longestPause, so that none looks like a backend that hangs.
func (r *Response) Playback(toHead bool, longestPause time.Duration) (Playback, error) {
	head, chunked, err := r.head(toHead)
	if err != nil {
		return Playback{}, err
	}
	p := Playback{parts: []part{{text: head}}}
	if !http1.BodyAllowed(r.Status, toHead) {
		return p, nil
	}
	kind := http1.Length
	if chunked {
		kind = http1.Chunked
	}
	body := r.Body
	for _, e := range r.Events {
		p.parts = append(p.parts, part{min(e.Pause, longestPause), http1.AppendBody(nil, body[:e.Size], kind)})
		body = body[e.Size:]
	}
	last := &p.parts[len(p.parts)-1].text
	if len(body) > 0 {
		*last = http1.AppendBody(*last, body, kind)
	}
	if r.Interrupted {
		p.parts = append(p.parts, part{pause: min(interruptedWait, longestPause)})
	}
	if !chunked || r.Truncated {
		return p, nil
	}
	*last = append(*last, "0\r\n"...)
	for _, f := range r.Trailer {
		if *last, err = http1.AppendField(*last, f.Name, f.Value); err != nil {
			return Playback{}, err
		}
	}
	*last = append(*last, "\r\n"...)
	return p, nil
}

// Receive returns one part at a time, and never blocks. During a pause it returns no bytes, and signals the reader
// from another goroutine when the pause is over.
func (p *Playback) Receive(to []byte, reader interface{ SignalReadable() }) (int, error) {
	if len(p.parts) == 0 {
		return 0, io.EOF
	}
	next := &p.parts[0]
	if next.pause > 0 {
		p.due = time.Now().Add(next.pause)
		p.timer = time.AfterFunc(next.pause, reader.SignalReadable)
		next.pause = 0
	}
	if time.Now().Before(p.due) {
		return 0, nil
	}
	n := copy(to, next.text)
	if next.text = next.text[n:]; len(next.text) == 0 {
		p.parts = p.parts[1:]
	}
	if n == 0 && len(p.parts) == 0 { // the last part was only a pause
		return 0, io.EOF
	}
	return n, nil
}

// Stop ends the wait for a pause.
func (p *Playback) Stop() {
	if p.timer != nil {
		p.timer.Stop()
	}
}

// head returns the head of a recorded response as a service would send it, and
// reports whether its body is chunked.
func (r *Response) head(toHead bool) (dst []byte, chunked bool, err error) {
	dst = http1.AppendStatusLine(nil, r.Status, []byte(r.Reason))
	declared := int64(-1)
	for _, f := range r.Header {
		switch id := http1.Identify([]byte(f.Name)); {
		case id == http1.ContentLength:
			declared, _ = strconv.ParseInt(f.Value, 10, 64)
		case http1.DropsResponseField(id, false):
		default:
			if dst, err = http1.AppendField(dst, f.Name, f.Value); err != nil {
				return nil, false, err
			}
		}
	}
	var framing http1.Framing
	switch {
	case !http1.BodyAllowed(r.Status, toHead):
		if declared >= 0 {
			framing = http1.Framing{Declared: true, Length: declared}
		}
	case r.Chunked || r.Truncated || len(r.Trailer) > 0:
		framing.Kind = http1.Chunked
	default:
		framing = http1.Framing{Kind: http1.Length, Length: int64(len(r.Body))}
	}
	if len(r.Trailer) > 0 && framing.Kind == http1.Chunked {
		names := make([]string, 0, len(r.Trailer))
		for _, f := range r.Trailer {
			names = append(names, f.Name)
		}
		if dst, err = http1.AppendField(dst, "Trailer", strings.Join(names, ", ")); err != nil {
			return nil, false, err
		}
	}
	return append(http1.AppendFraming(dst, framing), "\r\n"...), framing.Kind == http1.Chunked, nil
}
