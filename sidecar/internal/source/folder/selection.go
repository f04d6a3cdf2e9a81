package folder

import (
	"io"
	"net/http"
	"strconv"
	"strings"
)

// selection is the part of a file that the conditions and the range of a request select.
type selection struct {
	status         int
	offset, length int64
	contentRange   string // contentRange is empty if the response has no such field.
}

// selectPart asks http.ServeContent. For HEAD, that seeks to the range and reads nothing.
func selectPart(q *Request, f *file) selection {
	header := conditions(q, f)
	if len(header) == 0 {
		return selection{status: http.StatusOK, length: f.size}
	}
	head := headRecorder{header: http.Header{"Etag": {string(f.appendTag(nil))}, "Content-Type": nil}}
	content := io.NewSectionReader(f.descriptor, 0, f.size)
	http.ServeContent(&head, &http.Request{Method: http.MethodHead, Header: header}, "", f.lastModified, content)
	s := selection{status: head.status, contentRange: head.header.Get("Content-Range")}
	s.offset, _ = content.Seek(0, io.SeekCurrent)
	s.length, _ = strconv.ParseInt(head.header.Get("Content-Length"), 10, 64)
	if s.status == http.StatusPartialContent && s.length == 0 { // bytes=-0 is unsatisfiable (RFC 9110, 14.1.2)
		return selection{status: http.StatusRequestedRangeNotSatisfiable, contentRange: "bytes */" + strconv.FormatInt(f.size, 10)}
	}
	return s
}

// conditions returns the fields of the request that can select less than the whole file.
func conditions(q *Request, f *file) (header http.Header) {
	for _, name := range [...]string{"Range", "If-Range", "If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since"} {
		switch value := q.Header(name); {
		case value == "":
		case name == "Range" && (f.size == 0 || strings.Contains(value, ",") || !strings.HasPrefix(value, "bytes=")): // may be ignored (RFC 9110, 14.2)
		case name == "If-Modified-Since" && value != f.lastModified.Format(http.TimeFormat): // a rollback brings older files
		case header == nil:
			header = http.Header{name: {value}}
		default:
			header[name] = []string{value}
		}
	}
	return header
}

// headRecorder is an http.ResponseWriter that discards the body.
type headRecorder struct {
	status int
	header http.Header
}

func (h *headRecorder) Header() http.Header       { return h.header }
func (h *headRecorder) WriteHeader(status int)    { h.status = status }
func (*headRecorder) Write(p []byte) (int, error) { return len(p), nil }
