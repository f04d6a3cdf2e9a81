package admin

import (
	"bufio"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"net/http"
)

// errorResponse tells the client why a request failed. A nil errorResponse means that there is no
// objection.
type errorResponse struct {
	Text  string   `json:"error"`
	Paths []string `json:"paths,omitempty"`

	status int
	header [2]string // name and value of an additional header field; no name: none
}

func newError(status int, format string, args ...any) *errorResponse {
	return &errorResponse{status: status, Text: fmt.Sprintf(format, args...)}
}

func (f *errorResponse) withHeader(name, value string) *errorResponse {
	f.header = [2]string{name, value}
	return f
}

func (f *errorResponse) write(w http.ResponseWriter) {
	if f.header[0] != "" {
		w.Header().Set(f.header[0], f.header[1])
	}
	writeJSON(w, f.status, f)
}

// writeJSON writes body as indented JSON, for readers of curl's output. It sends the text while it
// encodes it, so a long response takes no more memory than a short one.
func writeJSON(w http.ResponseWriter, status int, body any) {
	to := &jsonResponse{to: w, status: status}
	text := bufio.NewWriter(to)
	// HTML needs no escapes, since nosniff prevents browsers from treating the response as HTML.
	err := jsonv2.MarshalWrite(text, body, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.WithIndent("  "))
	switch {
	case err == nil:
		_ = text.WriteByte('\n')
		_ = text.Flush() // fails only if the client is gone
	case !to.begun:
		newError(http.StatusInternalServerError, "this response cannot be encoded as JSON: %v", err).write(w)
	default:
		panic(http.ErrAbortHandler) // the client is gone, or must not take a part for the whole
	}
}

// jsonResponse sends the head of a response with the first part of its body.
type jsonResponse struct {
	to     http.ResponseWriter
	status int
	begun  bool
}

func (r *jsonResponse) Write(text []byte) (int, error) {
	if !r.begun {
		r.begun = true
		r.to.Header().Set("Content-Type", "application/json")
		r.to.WriteHeader(r.status)
	}
	return r.to.Write(text)
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text)
}

// setSecurityHeaders prevents caching, and content type guessing by browsers.
func setSecurityHeaders(w http.ResponseWriter) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
}
