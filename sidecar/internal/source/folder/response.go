package folder

import (
	"errors"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"
)

// Response is an HTTP/1.1 response, head and body. It reads its file as it is read itself.
type Response struct {
	// Reason says why no file was found, and is nil if one was.
	Reason error

	// text is sent before the bytes of the file.
	text []byte

	// file is nil if none was found. The part that is still to be sent begins at offset, and left is its length.
	file         *descriptor
	offset, left int64

	// whole is the version of the file if the body is all of it, and otherwise zero.
	whole Version

	// These describe the file, whatever part of it is sent. Only dir is set for an error or a redirect.
	dir, name, contentType string
	size                   int64
	provisional            bool

	toHead bool // toHead is set for a response to HEAD, which has no body.
	varies bool // varies is set if another Accept field could have changed the response.
}

// usualHead is room for the head of a file, in bytes.
const usualHead = 256

// largeFile is the size from which Read returns the head alone, so that no byte of Rest is copied.
const largeFile = 64 << 10

var errShrunk = errors.New("the file became shorter while it was sent")

func newResponse(q *Request) *Response {
	return &Response{text: make([]byte, 0, usualHead), toHead: q.Method == http.MethodHead}
}

// NeedsAttention reports whether Reason is a mistake in the folder, and not in the request.
func (r *Response) NeedsAttention() bool { return r.Reason != nil && !isAbsent(r.Reason) }

// Absent reports whether the path names no file, so that a fallback may answer.
func (r *Response) Absent() bool { return isAbsent(r.Reason) }

// MetNoLink reports whether the lookup of an absent file has shown that the folder's path has no links.
func (r *Response) MetNoLink() bool { return errors.Is(r.Reason, errMissingDirectly) }

// Path returns the path by which the file was found.
func (r *Response) Path() string { return r.dir + "/" + r.name }

// Representation returns the type and the length of the whole file, which the head of a 304 lacks.
func (r *Response) Representation() (contentType string, size int64) { return r.contentType, r.size }

// HasProvisionalTag reports whether the file will get another ETag although it stays the same.
func (r *Response) HasProvisionalTag() bool { return r.provisional }

// Read implements io.Reader.
func (r *Response) Read(p []byte) (int, error) {
	n := copy(p, r.text)
	if r.text, p = r.text[n:], p[n:]; len(p) == 0 || n > 0 && r.left >= largeFile {
		return n, nil
	}
	if r.left == 0 {
		return n, io.EOF
	}
	read, err := r.file.ReadAt(p[:min(int64(len(p)), r.left)], r.offset)
	if r.Skip(int64(read)); errors.Is(err, io.EOF) {
		err = errShrunk
	}
	return n + read, err
}

// Rest returns the part of the file that Read has not returned, for a caller that has read the head
// and sends the rest itself. The descriptor is valid until Close.
func (r *Response) Rest() (fd int, offset, length int64) {
	if r.left == 0 {
		return -1, 0, 0
	}
	return r.file.fd, r.offset, r.left
}

// Skip marks the first n bytes of Rest as sent.
func (r *Response) Skip(n int64) { r.offset, r.left = r.offset+n, r.left-n }

// Close closes the file.
func (r *Response) Close() {
	if r.file != nil {
		r.file.close()
	}
}

// refuse completes the response to a failed lookup, unless the system has failed.
func (r *Response) refuse(reason error) (*Response, error) {
	status, ok := statusFor(reason)
	if !ok {
		return nil, reason
	}
	r.Reason = reason
	r.withoutFile(status, "", "")
	return r, nil
}

// serve completes the response for a file that exists, and takes the file over.
func (r *Response) serve(q *Request, f *file) {
	r.file = f.descriptor
	if !q.reads() {
		r.withoutFile(http.StatusMethodNotAllowed, "Allow", "GET, HEAD")
		return
	}
	if f.lacksSlash {
		if location, ok := withSlash(q.ClientTarget()); ok {
			r.withoutFile(http.StatusMovedPermanently, "Location", location)
			return
		}
	}
	if s := selectPart(q, f); s.status < http.StatusBadRequest {
		r.withFile(f, s)
	} else {
		r.withoutFile(s.status, "Content-Range", s.contentRange)
	}
}

// withSlash returns a reference to the target with a slash after its path; false if it has one. The
// reference is relative, which keeps the port, and a prefix that a proxy has removed.
func withSlash(target string) (string, bool) {
	escaped, _, _ := strings.Cut(target, "?")
	return "./" + path.Base(escaped) + "/" + target[len(escaped):], !strings.HasSuffix(escaped, "/")
}

func (r *Response) withFile(f *file, s selection) {
	r.name, r.contentType, r.size, r.provisional = f.name, f.contentType, f.size, f.isProvisional()
	r.beginHead(s.status)
	r.text = append(f.appendTag(append(r.text, "ETag: "...)), "\r\n"...)
	if f.contentType == html { // a cached page would name bundles that the next release removes
		r.addField("Cache-Control", "no-cache")
	}
	if s.status == http.StatusNotModified {
		r.text = append(r.text, "\r\n"...)
		return
	}
	r.addDate("Date", f.date) // the proxy's own lags by up to a second
	r.addDate("Last-Modified", f.lastModified)
	r.addField("Accept-Ranges", "bytes")
	r.addField("Content-Range", s.contentRange)
	if r.endHead(f.contentType, s.length); !r.toHead {
		r.offset, r.left = s.offset, s.length
	}
	if r.left == f.size {
		r.whole = f.Version
	}
}

// withoutFile writes a response whose body only names the status, with one further field.
func (r *Response) withoutFile(status int, name, value string) {
	body := strconv.Itoa(status) + " " + http.StatusText(status) + "\n"
	r.beginHead(status)
	r.addField(name, value)
	if r.endHead(plainText, int64(len(body))); !r.toHead {
		r.text = append(r.text, body...)
	}
}

func (r *Response) beginHead(status int) {
	r.text = strconv.AppendInt(append(r.text, "HTTP/1.1 "...), int64(status), 10)
	r.text = append(append(append(r.text, ' '), http.StatusText(status)...), "\r\n"...)
	if r.varies {
		r.addField("Vary", "Accept")
	}
}

// addField adds a field unless its value is empty.
func (r *Response) addField(name, value string) {
	if value != "" {
		r.text = append(append(append(append(r.text, name...), ": "...), value...), "\r\n"...)
	}
}

func (r *Response) addDate(name string, t time.Time) {
	r.text = append(t.UTC().AppendFormat(append(append(r.text, name...), ": "...), http.TimeFormat), "\r\n"...)
}

func (r *Response) endHead(contentType string, length int64) {
	r.addField("Content-Type", contentType)
	r.text = append(strconv.AppendInt(append(r.text, "Content-Length: "...), length, 10), "\r\n\r\n"...)
}
