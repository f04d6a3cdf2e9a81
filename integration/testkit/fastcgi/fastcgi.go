// Package fastcgi is the server's side of FastCGI, for tests that have to stage what PHP-FPM does only by accident.
// It is as strict as PHP: a variable must not span two records.
package fastcgi

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// The types of records (FastCGI 1.0, 8).
const (
	beginRequest = 1
	EndRequest   = 3
	params       = 4
	stdin        = 5
	Stdout       = 6
	Stderr       = 7
)

// End is the record that completes a response.
const End = "\x01\x03\x00\x01\x00\x08\x00\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00"

// Record returns one record.
func Record(kind byte, content string, padding int) string {
	header := []byte{1, kind, 0, 1, byte(len(content) >> 8), byte(len(content)), byte(padding), 0}
	return string(header) + content + strings.Repeat("\x00", padding)
}

// Output returns the records for output of any size.
func Output(text string) string {
	var wire strings.Builder
	for part := range slices.Chunk([]byte(text), 0xfff8) {
		wire.WriteString(Record(Stdout, string(part), -len(part)&7))
	}
	return wire.String()
}

// ReadVariables reads a request up to its body.
func ReadVariables(r io.Reader) (map[string]string, error) {
	if begin, err := readRecord(r, beginRequest); err != nil || !bytes.Equal(begin, []byte{0, 1, 0, 0, 0, 0, 0, 0}) {
		return nil, errors.Join(err, errors.New("no request for a responder"))
	}
	variables := map[string]string{}
	for {
		content, err := readRecord(r, params)
		if err != nil || len(content) == 0 {
			return variables, err
		}
		if err := addPairs(variables, content); err != nil {
			return nil, err
		}
	}
}

func addPairs(variables map[string]string, content []byte) error {
	for len(content) > 0 {
		var sizes [2]int
		for i := range sizes {
			switch {
			case len(content) >= 1 && content[0] < 0x80:
				sizes[i], content = int(content[0]), content[1:]
			case len(content) >= 4:
				sizes[i], content = int(binary.BigEndian.Uint32(content)&^(1<<31)), content[4:]
			default:
				return errors.New("a length spans two records")
			}
		}
		end := sizes[0] + sizes[1]
		if end > len(content) {
			return errors.New("a variable spans two records")
		}
		name := string(content[:sizes[0]])
		if _, ok := variables[name]; ok {
			return fmt.Errorf("%s is sent twice", name)
		}
		variables[name], content = string(content[sizes[0]:end]), content[end:]
	}
	return nil
}

// ReadBody reads the rest of a request. It returns an error unless that has the announced length.
func ReadBody(r io.Reader, variables map[string]string) (body []byte, err error) {
	for {
		content, err := readRecord(r, stdin)
		if err != nil {
			return body, err
		}
		if body = append(body, content...); len(content) == 0 {
			break
		}
	}
	if length, _ := strconv.Atoi(variables["CONTENT_LENGTH"]); length != len(body) {
		return body, fmt.Errorf("the body has %d bytes in place of %d", len(body), length)
	}
	return body, nil
}

func readRecord(r io.Reader, kind byte) ([]byte, error) {
	var header [8]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(header[:], []byte{1, kind, 0, 1}) {
		return nil, fmt.Errorf("got the header %x, want a record of type %d", header, kind)
	}
	size := int(binary.BigEndian.Uint16(header[4:]))
	content := make([]byte, size+int(header[6]))
	_, err := io.ReadFull(r, content)
	return content[:size], err
}
