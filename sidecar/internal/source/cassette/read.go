package cassette

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"outrider/scripting/support/headroom"
	"outrider/scripting/support/textfile"
)

// document is the content of a HAR file.
type document struct {
	entries []*entry
	creator json.RawMessage // of an export; nil if a sidecar has created the file
	around  []member        // other members of the log, such as its pages
	stale   []int           // numbers of the entries that have dropped a copy that the file has; see withoutStaleCopy
}

// member is a part of the log that is kept as it is.
type member struct {
	name string
	text json.RawMessage
}

// FormatError reports a file that is not HAR.
type FormatError struct {
	File         string
	Line, Column int
	Reason       string
}

func (e *FormatError) Error() string {
	return fmt.Sprintf("%s:%d:%d: this is not a HAR file: %s", e.File, e.Line, e.Column, e.Reason)
}

// parse reads a HAR file, one entry at a time. Unchanged entries share their memory with those in
// before.
func (r *rules) parse(file string, from io.ReadSeeker, before []*entry) (document, error) {
	p := &parser{from: textfile.NewReader(from), before: make(map[digest]*entry, len(before))}
	p.in, p.checkSize = json.NewDecoder(p), func(size int64) error { return r.memory.checkFile(file, size) }
	for _, e := range before {
		p.before[e.digest] = e
	}
	if err := p.file(); err != nil {
		if p.tooLarge != nil {
			return document{}, p.tooLarge
		}
		return document{}, p.locate(file, from, err)
	}
	own := p.creator == nil
	for i, e := range p.entries {
		if e.key == "" || e.problem != nil || e.own != own {
			if !headroom.Pace(entryCopies*weightOf(e.text), func() { p.entries[i] = r.newEntry(e.text, own) }) {
				return document{}, fileTooLarge(file, headroom.Total())
			}
			if len(p.entries[i].text) < len(e.text) {
				p.stale = append(p.stale, i+1)
			}
		}
	}
	return p.document, nil
}

// parser splits a file into the members of its log. New entries get only their text.
type parser struct {
	document
	in     *json.Decoder
	before map[digest]*entry
	offset int64 // of the last object or list that was expected

	from      io.Reader
	read      int64 // bytes so far
	pending   int64 // of these, the ones since the last entry or member
	size      int64 // weight of the entries and members so far
	checkSize func(size int64) error
	tooLarge  error
}

// Read passes the file to the decoder, until a value is too large for the memory. The decoder holds it twice.
func (p *parser) Read(b []byte) (int, error) {
	if p.tooLarge = p.checkSize(max(p.size+2*p.pending, entryCopies*p.pending)); p.tooLarge != nil {
		return 0, p.tooLarge
	}
	n, err := p.from.Read(b)
	p.read, p.pending = p.read+int64(n), p.pending+int64(n)
	return n, err
}

// value returns the next value, and counts its memory.
func (p *parser) value() (text json.RawMessage, err error) {
	if err := p.in.Decode(&text); err != nil {
		return nil, err
	}
	p.size, p.pending = p.size+weightOf(text[:cap(text)])+loadSize, 0 // the allocator rounds up
	p.tooLarge = p.checkSize(p.size)
	return text, p.tooLarge
}

func (p *parser) file() error {
	err := p.object("it", "log", func(name string) error {
		if name != "log" {
			_, err := p.value()
			return err
		}
		return p.object("its log", "entries", p.logMember)
	})
	if err != nil {
		return err
	}
	if _, err := p.in.Token(); !errors.Is(err, io.EOF) {
		p.offset = p.in.InputOffset() - 1
		return cmp.Or(err, errors.New("it has trailing data"))
	}
	return nil
}

// object calls read for each member of an object, which must have the required one.
func (p *parser) object(what, required string, read func(name string) error) error {
	found := false
	err := p.each('{', what+" must be an object", func() error {
		token, err := p.in.Token()
		if err != nil {
			return err
		}
		name, _ := token.(string) // keys are strings
		found = found || name == required
		return read(name)
	})
	if err == nil && !found {
		return fmt.Errorf("%s has no %q", what, required)
	}
	return err
}

// each calls read for each item of an object or a list. otherwise is the error for another value.
func (p *parser) each(opening json.Delim, otherwise string, read func() error) error {
	token, err := p.in.Token()
	if p.offset = p.in.InputOffset() - 1; err != nil || token != opening {
		return cmp.Or(err, errors.New(otherwise))
	}
	for p.in.More() {
		if err := read(); err != nil {
			return err
		}
	}
	_, err = p.in.Token()
	return err
}

func (p *parser) logMember(name string) error {
	if name == "entries" {
		return p.each('[', "its entries must be a list", p.entry)
	}
	text, err := p.value()
	switch name {
	case "version":
	case "creator":
		var creator struct{ Name string }
		if json.Unmarshal(text, &creator) != nil || creator.Name != creatorName {
			p.creator = text
		}
	default:
		p.around = append(p.around, member{name, text})
	}
	return err
}

func (p *parser) entry() error {
	text, err := p.value()
	e := p.before[sha256.Sum256(text)]
	if e == nil {
		e = &entry{text: text}
	}
	p.entries = append(p.entries, e)
	return err
}

// locate returns an error with its line and column. It reads the file again up to there, because a decoder
// knows only the offset.
func (p *parser) locate(file string, from io.ReadSeeker, cause error) error {
	offset := p.offset
	if syntax, ok := errors.AsType[*json.SyntaxError](cause); ok {
		offset = syntax.Offset - 1
	} else if errors.Is(cause, io.EOF) || errors.Is(cause, io.ErrUnexpectedEOF) {
		offset, cause = p.read-1, errors.New("unexpected end of JSON input")
	}
	if _, err := from.Seek(0, io.SeekStart); err != nil {
		return cannotRead(err)
	}
	text := bufio.NewReader(textfile.NewReader(from))
	if start, _ := text.Peek(4); bytes.HasPrefix(start, []byte("PK\x03\x04")) || bytes.HasPrefix(start, []byte("\x1f\x8b")) {
		cause = errors.New("it is an archive; extract it")
	}
	line, column, err := position(text, offset)
	if err != nil {
		return cannotRead(err)
	}
	return &FormatError{File: file, Line: line, Column: column, Reason: cause.Error()}
}

// position returns the line and the column of an offset in a text, both from 1.
func position(text io.RuneReader, offset int64) (line, column int, err error) {
	line, column = 1, 1
	for {
		char, size, err := text.ReadRune()
		switch offset -= int64(size); {
		case err != nil && !errors.Is(err, io.EOF):
			return 0, 0, err
		case err != nil || offset < 0:
			return line, column, nil
		case char == '\n':
			line, column = line+1, 1
		default:
			column++
		}
	}
}

func cannotRead(err error) error { return fmt.Errorf("the cassette cannot be read: %w", err) }
