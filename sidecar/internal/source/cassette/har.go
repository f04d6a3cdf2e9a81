package cassette

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf8"
)

const (
	creatorName = "Outrider"
	// formatVersion is in each entry, because a file keeps the entries of earlier versions. Those of version 1 have none.
	formatVersion = 3
)

// The types below are the part of HAR 1.2 that is written (http://www.softwareishard.com/blog/har-12-spec/).
// Members that begin with an underscore are our own, as the format allows.

type harEntry struct {
	Started   string      `json:"startedDateTime"`
	Time      int64       `json:"time"`
	Request   harRequest  `json:"request"`
	Response  harResponse `json:"response"`
	Cache     struct{}    `json:"cache"`
	Timings   harTimings  `json:"timings"`
	Version   int         `json:"_outrider"`
	Variables []string    `json:"_variables,omitempty"` // see caller.variables
	Varies    bool        `json:"_varies,omitempty"`    // see entry.varies
	Dummy     bool        `json:"_dummy,omitempty"`     // see entry.acceptsDummy
	Abandoned bool        `json:"_abandoned,omitempty"` // see Recording.Abandon
}

type harTimings struct {
	Send    int64 `json:"send"`
	Wait    int64 `json:"wait"`
	Receive int64 `json:"receive"`
}

type harRequest struct {
	Method      string     `json:"method"`
	URL         string     `json:"url"`
	HTTPVersion string     `json:"httpVersion"`
	Cookies     []Field    `json:"cookies"`
	Headers     []harField `json:"headers"`
	Query       []Field    `json:"queryString"`
	Body        *postData  `json:"postData,omitempty"`
	HeadersSize int        `json:"headersSize"`
	BodySize    int        `json:"bodySize"`
}

type harField struct {
	Field

	Encoding string `json:"_encoding,omitempty"` // base64 if the value is not UTF-8, which JSON cannot hold
}

func packFields(fields []Field) []harField {
	packed := make([]harField, len(fields))
	for i, f := range fields {
		packed[i].Name = f.Name
		packed[i].Value, packed[i].Encoding = pack([]byte(f.Value))
	}
	return packed
}

type postData struct {
	MimeType string `json:"mimeType"`
	Text     string `json:"text"`
	Encoding string `json:"_encoding,omitempty"` // base64, as in a response
}

type harResponse struct {
	Status      int        `json:"status"`
	StatusText  string     `json:"statusText"`
	HTTPVersion string     `json:"httpVersion"`
	Cookies     []Field    `json:"cookies"`
	Headers     []harField `json:"headers"`
	Content     content    `json:"content"`
	RedirectURL string     `json:"redirectURL"`
	HeadersSize int        `json:"headersSize"`
	BodySize    int        `json:"bodySize"`
	Trailer     []harField `json:"_trailer,omitempty"`
	Pauses      []int64    `json:"_pauses,omitempty"` // before each event of an event stream, in milliseconds
	Truncated   bool       `json:"_truncated,omitempty"`
	Interrupted bool       `json:"_interrupted,omitempty"` // an event stream that its client has left
}

type content struct {
	Size     int    `json:"size"`
	MimeType string `json:"mimeType"`
	Text     string `json:"text"`
	Encoding string `json:"encoding,omitempty"`
}

// pack returns a body as a text of JSON, and its encoding.
func pack(body []byte) (text, encoding string) {
	if utf8.Valid(body) {
		return string(body), ""
	}
	return base64.StdEncoding.EncodeToString(body), "base64"
}

// Margins of the members of the log, and of its entries.
const (
	indent       = "  "
	memberMargin = indent + indent
	entryMargin  = memberMargin + indent
)

// writeTo writes the text of a HAR file.
func (d *document) writeTo(file io.Writer) error {
	to := bufio.NewWriterSize(file, 64<<10) // keeps the first error for Flush
	creator := d.creator
	if creator == nil {
		creator = fmt.Appendf(nil, `{"name": %q, "version": "%d"}`, creatorName, formatVersion)
	}
	fmt.Fprint(to, "{\n  \"log\": {\n")
	for _, m := range append([]member{{"version", []byte(`"1.2"`)}, {"creator", creator}}, d.around...) {
		name, _ := json.Marshal(m.name) // of a string: never fails
		fmt.Fprintf(to, "%s%s: %s,\n", memberMargin, name, formatted(m.text, memberMargin))
	}
	fmt.Fprint(to, memberMargin+`"entries": [`)
	separator := "\n"
	for _, e := range d.entries {
		fmt.Fprint(to, separator, entryMargin)
		_, _ = to.Write(formatted(e.text, entryMargin))
		separator = ",\n"
	}
	fmt.Fprint(to, "\n    ]\n  }\n}\n")
	return to.Flush()
}

// formatted returns a JSON text with one member a line, for a place that has this margin.
func formatted(text []byte, margin string) []byte {
	if bytes.HasPrefix(text, []byte("{\n"+margin+indent+`"`)) {
		return text
	}
	var to bytes.Buffer
	_ = json.Indent(&to, text, margin, indent) // it was read before
	return to.Bytes()
}
