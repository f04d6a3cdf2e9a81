package cases

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/goccy/go-yaml/ast"

	"outrider/scripting"
	"outrider/scripting/record"
)

// appendText adds text to a file, which it creates if it is missing.
func appendText(file, text string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// addition returns the text to append to a table, and the table with it. It refuses a table in brackets, or one
// that has errors.
func addition(file string, row Row) (string, *table, error) {
	before, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", nil, err
	}
	t := readTable(file, before)
	if err := t.err(); err != nil {
		return "", nil, fmt.Errorf("a case can only be added to a table without errors:\n%w", err)
	}
	if !utf8.Valid(before) {
		return "", nil, fmt.Errorf("%s: a case cannot be added to a table in UTF-16; save the file as UTF-8", file)
	}
	indent, err := t.indent(before)
	if err != nil {
		return "", nil, err
	}
	var b strings.Builder
	if len(before) > 0 && before[len(before)-1] != '\n' {
		b.WriteByte('\n')
	}
	row.write(&b, strings.Repeat(" ", indent))
	text := b.String()
	if bytes.Contains(before, []byte("\r\n")) {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	after := readTable(file, append(bytes.Clone(before), text...))
	if err := after.err(); err != nil {
		return "", nil, fmt.Errorf("the case cannot be added:\n%w", err)
	}
	if len(after.rows) != len(t.rows)+1 {
		return "", nil, fmt.Errorf("%s: the case cannot be added after the end of this file", file)
	}
	return text, after, nil
}

// indent returns the indentation of the dashes in a table.
func (t *table) indent(content []byte) (int, error) {
	_, body := parseText(t.name, content)
	list, ok := body.(*ast.SequenceNode)
	switch {
	case !ok:
		return 0, nil
	case list.IsFlowStyle:
		return 0, fmt.Errorf("%s: the table is in brackets; write it with a dash for each case, so that more can be added", t.name)
	}
	return list.Start.Position.Column - 1, nil
}

// write formats the row as a YAML block, without default values.
func (row *Row) write(b *strings.Builder, indent string) {
	w := &writer{b: b, indent: indent + "  "}
	b.WriteString(indent + "- ")
	w.first = true
	w.text("name", row.Name)
	w.text("request", row.Spec.Line)
	row.Spec.write(w)
	w.byName("token", row.Spec.Tokens)
	w.list("down", row.Down)
	w.load(row.Load)
	w.answers(row.Answers)
	w.headers("backendHeaders", fieldsOf(row.BackendHeaders))
	w.byName("ask", row.Replies)
	if row.Data != nil {
		w.line("data", string(row.Data))
	}
	if row.Env != nil {
		w.variables("env", row.Env)
	}
	if !row.Now.IsZero() {
		w.line("now", formatTime(row.Now))
	}
	if row.Seed != 0 {
		w.line("seed", strconv.FormatUint(row.Seed, 10))
	}
	row.Expect.write(w)
}

func (s *RequestSpec) write(w *writer) {
	headers := s.Headers
	isForm := len(headers) > 0 && headers[len(headers)-1] == formHeader() && !json.Valid([]byte(s.Body))
	if isForm {
		headers = headers[:len(headers)-1]
	}
	w.headers("headers", fieldsOf(headers))
	for _, k := range s.texts() {
		w.text(k.name, *k.text)
	}
	if isForm {
		values, _ := url.ParseQuery(s.Body) // the row is checked when it is read back
		form := make(map[string]string)
		for name := range values {
			form[name] = values.Get(name)
		}
		w.variables("form", form)
	} else if json.Valid([]byte(s.Body)) {
		w.line("json", s.Body)
	} else {
		w.text("body", s.Body)
	}
}

// formatTime formats a time as a date, or as milliseconds if it has fractions of a
// second.
func formatTime(at time.Time) string {
	if at.Nanosecond() == 0 && at.Year() >= 0 && at.Year() <= 9999 {
		return at.UTC().Format(time.RFC3339)
	}
	return strconv.FormatInt(at.UnixMilli(), 10)
}

func (e *Expectation) write(w *writer) {
	if reflect.DeepEqual(*e, Expectation{Cluster: e.Cluster}) && len(e.Cluster) == 1 && e.Cluster[0] != "" {
		w.line("expect", plain(e.Cluster[0]))
		return
	}
	w = w.section("expect")
	switch {
	case len(e.Cluster) == 1 && e.Cluster[0] == "":
		w.line("cluster", "null")
	case len(e.Cluster) == 1:
		w.line("cluster", plain(e.Cluster[0]))
	default:
		w.list("cluster", e.Cluster)
	}
	w.optional("rule", e.Rule)
	if a := e.Respond; a != nil {
		a.write(w.section("respond"))
	}
	w.headers("requestHeaders", e.RequestHeaders)
	w.headers("responseHeaders", e.ResponseHeaders)
	w.headers("clientHeaders", e.ClientHeaders)
	for _, k := range e.texts() {
		w.optional(k.name, *k.text)
	}
	if m := e.Mirror; m.Ignore != nil {
		w := w.section("mirror")
		w.optional("cluster", m.Cluster)
		w.line("ignore", flow(m.Ignore))
	} else {
		w.optional("mirror", m.Cluster)
	}
	if e.Timeout != nil {
		w.line("timeout", e.Timeout.String())
	}
	if l := e.Limit; l != nil && l.Next != nil {
		w.line("limit", "["+l.inBraces()+"]")
	} else if l != nil {
		w := w.section("limit")
		w.optional("rate", l.Rate)
		w.optional("key", l.Key)
	}
	w.text("outcome", e.Outcome)
}

// inBraces formats l and the limits after it as the items of a list on one line.
func (l *ExpectedLimit) inBraces() string {
	item, _ := json.Marshal(struct {
		Rate *string `json:"rate,omitempty"`
		Key  *string `json:"key,omitempty"`
	}{l.Rate, l.Key}) // cannot fail for strings
	if l.Next == nil {
		return string(item)
	}
	return string(item) + ", " + l.Next.inBraces()
}

func (a *ExpectedResponse) write(w *writer) {
	if a.Status != 0 {
		w.line("status", strconv.Itoa(a.Status))
	}
	w.headers("headers", a.Headers)
	w.optional("body", a.Body)
}

// fieldsOf combines the values of repeated fields.
func fieldsOf(headers []Header) []HeaderEdit {
	var edits []HeaderEdit
	for _, h := range headers {
		edits = appendEdit(edits, record.Effect{Name: h.Name, Text: h.Value})
	}
	return edits
}

// appendEdit adds a value to the last edit, or to a new one if it is of another header.
func appendEdit(edits []HeaderEdit, e record.Effect) []HeaderEdit {
	if len(edits) == 0 || edits[len(edits)-1].Name != e.Name {
		edits = append(edits, HeaderEdit{Name: e.Name})
	}
	if last := &edits[len(edits)-1]; !e.Removed {
		last.Values = append(last.Values, e.Text)
	}
	return edits
}

// A writer writes the keys of one section.
type writer struct {
	b      *strings.Builder
	indent string
	first  bool // the next key follows a dash
}

func (w *writer) key(name string) {
	if !w.first {
		w.b.WriteString(w.indent)
	}
	w.first = false
	w.b.WriteString(plain(name) + ":")
}

func (w *writer) line(name, value string) {
	w.key(name)
	w.b.WriteString(" " + value + "\n")
}

func (w *writer) text(name, value string) {
	if value != "" {
		w.line(name, plain(value))
	}
}

func (w *writer) optional(name string, value *string) {
	if value != nil {
		w.line(name, plain(*value))
	}
}

func (w *writer) list(name string, values []string) {
	if len(values) > 0 {
		w.line(name, flow(values))
	}
}

func (w *writer) load(load map[string]scripting.ClusterLoad) {
	if len(load) == 0 {
		return
	}
	inner := w.section("load")
	for _, name := range slices.Sorted(maps.Keys(load)) {
		l := load[name]
		inner.line(name, fmt.Sprintf("{ errors: %v, latency: %v, inFlight: %d }", l.Errors, l.Latency, l.InFlight))
	}
}

// byName writes a section of JSON values.
func (w *writer) byName(name string, values map[string]string) {
	if len(values) == 0 {
		return
	}
	inner := w.section(name)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		inner.line(key, values[key])
	}
}

func (w *writer) answers(statuses []int) {
	texts := make([]string, len(statuses))
	for i, status := range statuses {
		if texts[i] = strconv.Itoa(status); status == 0 {
			texts[i] = noAnswer
		}
	}
	if len(texts) > 0 {
		w.line("answer", "["+strings.Join(texts, ", ")+"]")
	}
}

func (w *writer) section(name string) *writer {
	w.key(name)
	w.b.WriteByte('\n')
	return &writer{b: w.b, indent: w.indent + "  "}
}

func (w *writer) headers(name string, edits []HeaderEdit) {
	if len(edits) == 0 {
		return
	}
	inner := w.section(name)
	for _, e := range edits {
		switch {
		case e.Values == nil:
			inner.line(e.Name, "null")
		case len(e.Values) == 1:
			inner.line(e.Name, plain(e.Values[0]))
		default:
			inner.line(e.Name, flow(e.Values))
		}
	}
}

func (w *writer) variables(name string, values map[string]string) {
	if len(values) == 0 {
		w.line(name, "{}")
		return
	}
	inner := w.section(name)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		inner.line(key, plain(values[key]))
	}
}

func flow(values []string) string {
	shown := make([]string, len(values))
	for i, v := range values {
		shown[i] = plain(v)
	}
	return "[" + strings.Join(shown, ", ") + "]"
}

// plainText matches strings that need no quotes in any position, and that every YAML
// parser reads as a string.
var plainText = regexp.MustCompile(`^[A-Za-z/][A-Za-z0-9/_.=?&;+-]*( [A-Za-z0-9/_.=?&;+-]+)*$`)

// plain writes a string without quotes if that is safe, and as JSON otherwise.
func plain(s string) string {
	switch strings.ToLower(s) {
	case "true", "false", "null", "yes", "no", "on", "off", "y", "n":
	default:
		if plainText.MatchString(s) {
			return s
		}
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(s); err != nil {
		panic(err) // cannot happen for a string
	}
	return strings.TrimSuffix(b.String(), "\n")
}
