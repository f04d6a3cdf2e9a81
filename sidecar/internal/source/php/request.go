package php

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strconv"
)

// MaxHead limits a request head. PHP reads no variable that spans two records.
const MaxHead = 60 << 10

// sending is the state of the request.
type sending struct {
	begun  bool
	left   int64 // This many bytes of the body are still to come.
	wire   []byte
	record int // The header of the last record in wire begins here.
	fields []field
}

type field struct{ name, value []byte }

var errPartialHead = errors.New("the request head is too long for PHP")

// Encode writes a part of the request. The first one has to contain the whole head.
func (t *Translator) Encode(p []byte, to io.Writer) error {
	s := &t.sending
	if s.wire = s.wire[:0]; !s.begun {
		head, body, whole := bytes.Cut(p, []byte("\r\n\r\n"))
		if !whole || len(head) > MaxHead {
			return errPartialHead
		}
		s.begun, p = true, body
		s.addHead(head, &t.call)
	}
	for part := range slices.Chunk(p, maxContent) {
		s.add(stdin, part)
	}
	if s.left -= int64(len(p)); s.left == 0 {
		s.add(stdin, nil)
	}
	_, err := to.Write(s.wire)
	if s.left == 0 {
		s.wire = keep(s.wire) // the response may take long
	}
	return err
}

// add adds a record.
func (s *sending) add(kind byte, content []byte) {
	const requestID = 1
	s.record = len(s.wire)
	s.wire = append(s.wire, version, kind, 0, requestID, byte(len(content)>>8), byte(len(content)), 0, 0)
	s.wire = append(s.wire, content...)
}

// addHead adds the variables of RFC 3875, 4.1, and those that PHP apps expect from nginx.
func (s *sending) addHead(head []byte, c *Call) {
	line, lines, _ := bytes.Cut(head, []byte("\r\n"))
	s.add(beginRequest, []byte{0, 1, 0, 0, 0, 0, 0, 0}) // a responder, which closes the connection
	s.add(params, nil)
	s.readFields(lines)
	for _, f := range s.fields {
		s.setField(f)
	}
	length := s.field("content-length")
	if len(length) > 0 {
		s.left, _ = strconv.ParseInt(string(length), 10, 64) // the sidecar has written it
	}
	set(s, "CONTENT_LENGTH", length)
	set(s, "CONTENT_TYPE", s.field("content-type"))
	s.setRequestLine(line, c)
	s.setProgram(c.Program)
	s.setAddresses(s.field("host"), c)
	set(s, "SERVER_PROTOCOL", "HTTP/1.1")
	set(s, "SERVER_SOFTWARE", "Outrider")
	set(s, "GATEWAY_INTERFACE", "CGI/1.1")
	set(s, "REDIRECT_STATUS", "200")
	s.add(params, nil)
	clear(s.fields)
}

func (s *sending) setRequestLine(line []byte, c *Call) {
	method, line, _ := bytes.Cut(line, []byte(" "))
	target, _, _ := bytes.Cut(line, []byte(" "))
	_, query, _ := bytes.Cut(target, []byte("?"))
	set(s, "REQUEST_METHOD", method)
	set(s, "QUERY_STRING", query)
	if c.URI != "" {
		set(s, "REQUEST_URI", c.URI)
	} else {
		set(s, "REQUEST_URI", target)
	}
}

func (s *sending) setProgram(p *Program) {
	set(s, "DOCUMENT_ROOT", p.Root)
	set(s, "DOCUMENT_URI", "/", p.Name, p.PathInfo)
	set(s, "SCRIPT_NAME", "/", p.Name)
	set(s, "SCRIPT_FILENAME", p.Root, "/", p.Name)
	if p.PathInfo != "" {
		set(s, "PATH_INFO", p.PathInfo)
	}
}

func (s *sending) setAddresses(host []byte, c *Call) {
	scheme, port := "http", "80"
	if c.Secure {
		scheme, port = "https", "443"
		set(s, "HTTPS", "on")
	}
	set(s, "REQUEST_SCHEME", scheme)
	if at := bytes.LastIndexByte(host, ':'); at > bytes.LastIndexByte(host, ']') {
		set(s, "SERVER_NAME", host[:at])
		set(s, "SERVER_PORT", host[at+1:])
	} else {
		set(s, "SERVER_NAME", host)
		set(s, "SERVER_PORT", port)
	}
	var text [64]byte
	set(s, "SERVER_ADDR", c.Server.Unmap().AppendTo(text[:0]))
	set(s, "REMOTE_ADDR", c.Client)
	set(s, "REMOTE_PORT", strconv.AppendUint(text[:0], uint64(c.ClientPort), 10))
}

// readFields fills s.fields, and joins those of the same name.
func (s *sending) readFields(lines []byte) {
	for line := range bytes.SplitSeq(lines, []byte("\r\n")) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		if Drops(name) {
			continue
		}
		value = bytes.Trim(value, " \t")
		i := slices.IndexFunc(s.fields, func(f field) bool { return len(f.name) == len(name) && bytes.EqualFold(f.name, name) })
		switch {
		case i < 0:
			s.fields = append(s.fields, field{name, value})
		case is(name, "cookie"):
			s.fields[i].value = slices.Concat(s.fields[i].value, []byte("; "), value)
		default:
			s.fields[i].value = slices.Concat(s.fields[i].value, []byte(", "), value)
		}
	}
}

// Drops reports whether PHP does not get a request field, because it would take it for something else: X_User
// and X.User for X-User, and Proxy for its own proxy.
func Drops(name []byte) bool {
	isAmbiguous := func(c byte) bool { return c != '-' && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z') }
	return len(name) == 0 || slices.ContainsFunc(name, isAmbiguous) || is(name, "proxy")
}

func is(name []byte, lower string) bool {
	return len(name) == len(lower) && bytes.EqualFold(name, []byte(lower))
}

func (s *sending) field(lower string) []byte {
	for _, f := range s.fields {
		if is(f.name, lower) {
			return f.value
		}
	}
	return nil
}

func (s *sending) setField(f field) {
	s.beginPair(len("HTTP_")+len(f.name), len(f.value))
	s.wire = append(s.wire, "HTTP_"...)
	for _, c := range f.name {
		switch {
		case c == '-':
			c = '_'
		case c >= 'a':
			c -= 'a' - 'A'
		}
		s.wire = append(s.wire, c)
	}
	s.wire = append(s.wire, f.value...)
}

// set adds a variable whose value has these parts.
func set[T string | []byte](s *sending, name string, parts ...T) {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	s.beginPair(len(name), size)
	s.wire = append(s.wire, name...)
	for _, part := range parts {
		s.wire = append(s.wire, part...)
	}
}

// beginPair adds the lengths of a variable, and counts all of it for the last record or a new one.
func (s *sending) beginPair(name, value int) {
	const longestLengths = 8
	if len(s.wire)-s.record+longestLengths+name+value > maxContent {
		s.add(params, nil)
	}
	for _, length := range [...]int{name, value} {
		if length < 0x80 {
			s.wire = append(s.wire, byte(length))
		} else {
			s.wire = binary.BigEndian.AppendUint32(s.wire, 1<<31|uint32(length))
		}
	}
	binary.BigEndian.PutUint16(s.wire[s.record+4:], uint16(len(s.wire)-s.record-headerSize+name+value))
}
