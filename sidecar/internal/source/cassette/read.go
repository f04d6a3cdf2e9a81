package cassette

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"outrider/scripting/support/textfile"
)

// document is the content of a HAR file.
type document struct {
	entries []*entry
	creator json.RawMessage // of an export; nil if a sidecar has created the file
	around  []member        // other members of the log, such as its pages
	stale   bool            // the file has a copy that its entry has dropped; see withoutStaleCopy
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
	p := parser{in: json.NewDecoder(textfile.NewReader(from)), before: make(map[digest]*entry, len(before))}
	p.checkSize = func() error { return r.memory.checkFile(file, p.size) }
	for _, e := range before {
		p.before[e.digest] = e
	}
	if err := p.file(); err != nil {
		if tooLarge := p.checkSize(); tooLarge != nil {
			return document{}, tooLarge
		}
		return document{}, locate(file, from, int(p.offset), err)
	}
	own := p.creator == nil
	for i, e := range p.entries {
		if e.key == "" || e.problem != nil || e.own != own {
			p.entries[i] = r.newEntry(e.text, own)
			p.stale = p.stale || len(p.entries[i].text) < len(e.text)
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

	size      int64 // weight of the entries so far
	checkSize func() error
}

func (p *parser) file() error {
	err := p.object("it", "log", func(name string) error {
		if name != "log" {
			return p.in.Decode(new(json.RawMessage))
		}
		return p.object("its log", "entries", p.logMember)
	})
	if err != nil {
		return err
	}
	if _, err := p.in.Token(); !errors.Is(err, io.EOF) {
		return errors.New("it has trailing data")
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
		return errors.New(otherwise)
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
	var text json.RawMessage
	err := p.in.Decode(&text)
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
	var text json.RawMessage
	err := p.in.Decode(&text)
	e := p.before[sha256.Sum256(text)]
	if e == nil {
		e = &entry{text: text}
	}
	p.entries, p.size = append(p.entries, e), p.size+weightOf(text)
	return cmp.Or(err, p.checkSize())
}

// locate returns an error with its line and column. It reads the file again, because a decoder does
// not know the position of a syntax error.
func locate(file string, from io.ReadSeeker, offset int, cause error) error {
	_, seekErr := from.Seek(0, io.SeekStart)
	data, err := io.ReadAll(textfile.NewReader(from))
	if err = errors.Join(seekErr, err); err != nil {
		return cannotRead(err)
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(data, new(struct{}))); ok {
		offset, cause = int(syntax.Offset)-1, syntax
	}
	if bytes.HasPrefix(data, []byte("PK\x03\x04")) || bytes.HasPrefix(data, []byte("\x1f\x8b")) {
		cause = errors.New("it is an archive; extract it")
	}
	before := data[:min(max(offset, 0), len(data))]
	line := bytes.Count(before, []byte("\n")) + 1
	column := utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1
	return &FormatError{file, line, column, cause.Error()}
}

func cannotRead(err error) error { return fmt.Errorf("the cassette cannot be read: %w", err) }
