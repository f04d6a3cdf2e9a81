package php

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strconv"
)

// maxResponseHead only bounds the memory. The reader of the translation has the limit that the operator has set.
const maxResponseHead = 1 << 20

// receiving is the state of the response.
type receiving struct {
	records   recordReader
	responded bool
	replaced  bool   // replaced is set if the client gets none of the output.
	head      []byte // head collects the output until the head is complete.
	out       []byte
	pending   []byte // pending is the part of out that was not returned yet.
}

// Ended reports whether PHP has ended the request.
func (t *Translator) Ended() bool { return t.receiving.records.end != nil }

// Decode reads at most once, and leaves the next bytes of the response in p. There may be none. A body
// without a length ends with io.EOF.
func (t *Translator) Decode(p []byte, from io.Reader) (int, error) {
	r := &t.receiving
	if len(r.pending) == 0 {
		output, err := t.readOutput(p, from)
		if r.replaced {
			return 0, err
		}
		if err != nil || r.responded {
			return len(output), err
		}
		if err := r.takeHead(output, &t.call); err != nil {
			r.records.end = err
			return 0, err
		}
	}
	n := copy(p, r.pending)
	if r.pending = r.pending[n:]; len(r.pending) == 0 {
		r.pending, r.out = nil, keep(r.out)
	}
	return n, nil
}

// readOutput reads once, and returns the output at the start of p. It logs what PHP reports.
func (t *Translator) readOutput(p []byte, from io.Reader) ([]byte, error) {
	records := &t.receiving.records
	if records.end != nil {
		return nil, records.end
	}
	n, err := from.Read(p)
	switch {
	case n == 0 && errors.Is(err, io.EOF):
		return nil, io.ErrUnexpectedEOF
	case n == 0:
		return nil, err
	}
	output, report := records.unwrap(p[:n])
	if report = bytes.TrimSpace(report); len(report) > 0 {
		t.call.log(withRemedy(string(report)))
	}
	return output, nil
}

func withRemedy(report string) string {
	if report == "Primary script unknown" {
		return report + ": PHP cannot find or read this file; if it sees the files at another path, set php.root"
	}
	return report
}

// takeHead collects the head of RFC 3875, 6. Once that is complete, it leaves the translation in r.pending.
func (r *receiving) takeHead(output []byte, c *Call) error {
	if len(r.head) > 0 {
		r.head = append(r.head, output...)
		output = r.head
	}
	head, body, whole := cutHead(output)
	ended := errors.Is(r.records.end, io.EOF)
	suspect := whole && c.PathInfo != "" && hasStatusPageHead(head)
	if suspect && r.records.content > 0 && len(body) < statusPageStart {
		whole = false // the page begins in the record of its head
	}
	switch {
	case !whole && ended:
		return errNoHead
	case !whole && len(output) > maxResponseHead:
		return errLongHead
	case !whole && len(r.head) == 0:
		r.head = append(r.head, output...)
	}
	if !whole {
		return r.records.end
	}
	if suspect && beginsStatusPage(body) {
		c.log(statusPageReport)
		head, body, ended, r.replaced = []byte("Status: 404 Not Found\r\n"), nil, true, true
	}
	length := -1
	if ended && !c.IsHead {
		length = len(body)
	}
	out, err := appendHead(r.out[:0], head, length)
	if err != nil {
		return err
	}
	r.out = append(out, body...)
	r.responded, r.pending, r.head = true, r.out, keep(r.head)
	return nil
}

// cutHead cuts output at its first empty line. Lines may end with LF alone.
func cutHead(output []byte) (head, body []byte, whole bool) {
	at := 0
	for line := range bytes.Lines(output) {
		if string(line) == "\r\n" || string(line) == "\n" {
			return output[:at], output[at+len(line):], true
		}
		at += len(line)
	}
	return nil, nil, false
}

// appendHead appends the head as HTTP/1.1. length is that of the whole body, or negative if it is not known.
func appendHead(dst, head []byte, length int) ([]byte, error) {
	code, reason, err := statusOf(head)
	if err != nil {
		return nil, err
	}
	dst = append(strconv.AppendInt(append(dst, "HTTP/1.1 "...), int64(code), 10), ' ')
	dst = append(append(dst, reason...), "\r\nConnection: close\r\n"...)
	needsLength := length >= 0 && code != http.StatusNoContent && code != http.StatusNotModified
	for line := range bytes.Lines(head) {
		switch name, value := cutField(line); {
		case is(name, "status"), is(name, "connection"), is(name, "transfer-encoding"), is(name, "content-length") && len(value) == 0:
			continue
		case is(name, "content-length"):
			needsLength = false
		}
		dst = append(append(dst, bytes.TrimRight(line, "\r\n")...), "\r\n"...)
	}
	if needsLength {
		dst = append(strconv.AppendInt(append(dst, "Content-Length: "...), int64(length), 10), "\r\n"...)
	}
	return append(dst, "\r\n"...), nil
}

// statusOf returns the status of a head. An interim one is refused, since the body would be read as the next head.
func statusOf(head []byte) (code int, reason []byte, err error) {
	redirects := false
	for line := range bytes.Lines(head) {
		switch name, value := cutField(line); {
		case is(name, "location"):
			redirects = true
		case is(name, "status"):
			digits, reason, _ := bytes.Cut(value, []byte(" "))
			if code, err = strconv.Atoi(string(digits)); err != nil || len(digits) != 3 || code < http.StatusOK {
				return 0, nil, errStatus
			}
			return code, reason, nil
		}
	}
	if redirects {
		return http.StatusFound, []byte("Found"), nil
	}
	return http.StatusOK, []byte("OK"), nil
}

func cutField(line []byte) (name, value []byte) {
	name, value, _ = bytes.Cut(line, []byte(":"))
	return bytes.TrimSpace(name), bytes.TrimSpace(value)
}
