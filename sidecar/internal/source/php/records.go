package php

import (
	"encoding/binary"
	"io"
)

// maxReported limits the bytes that PHP reports for one request.
const maxReported = 16 << 10

// recordReader takes the records of a response apart. They may arrive in pieces of any size.
type recordReader struct {
	header           [headerSize]byte // header is that of the current record.
	known            int              // This many bytes of header have arrived.
	content, padding int              // This many bytes of the record are still to come.

	reported int
	end      error // end is io.EOF after FCGI_END_REQUEST, which alone completes a response.
}

// unwrap moves the output in wire to its start. It also returns what PHP reports.
func (r *recordReader) unwrap(wire []byte) (output, report []byte) {
	for output = wire[:0]; len(wire) > 0 && r.end == nil; {
		if wire = r.readHeader(wire); r.known < headerSize || r.end != nil {
			break
		}
		part := wire[:min(r.content, len(wire))]
		switch r.header[1] {
		case stdout:
			output = append(output, part...)
		case stderr:
			taken := min(len(part), maxReported-r.reported)
			report, r.reported = append(report, part[:taken]...), r.reported+taken
		}
		wire = r.skip(wire)
	}
	return output, report
}

// readHeader completes the header as far as it can, and returns the rest of wire.
func (r *recordReader) readHeader(wire []byte) []byte {
	if r.known == headerSize {
		return wire
	}
	n := copy(r.header[r.known:], wire)
	if r.known += n; r.header[0] != version {
		r.end = errNotFastCGI
	}
	r.content, r.padding = int(binary.BigEndian.Uint16(r.header[4:])), int(r.header[6])
	return wire[n:]
}

// skip returns what follows the current record in wire.
func (r *recordReader) skip(wire []byte) []byte {
	content := min(r.content, len(wire))
	padding := min(r.padding, len(wire)-content)
	if r.content, r.padding = r.content-content, r.padding-padding; r.content+r.padding == 0 {
		if r.known = 0; r.header[1] == endRequest {
			r.end = io.EOF
		}
	}
	return wire[content+padding:]
}
