package cassette

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"outrider/sidecar/internal/source/cassette/redact"
)

func open(t testing.TB, o Options) *Cassette {
	t.Helper()
	if o.File == "" {
		o.File = filepath.Join(t.TempDir(), "cassettes", "api.har")
	}
	if o.Mode == "" {
		o.Mode = Auto
	}
	if o.Origin == "" {
		o.Origin = "https://api.example.com"
	}
	c, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Flush() })
	return c
}

func get(target string) *Request { return &Request{Method: "GET", Target: target} }

func post(target, contentType, body string) *Request {
	return &Request{Method: "POST", Target: target, Header: []Field{{"Content-Type", contentType}}, Body: []byte(body)}
}

// record records an exchange with a response of plain text. In mode Auto, it is played from then on.
func record(t testing.TB, c *Cassette, r *Request, body string) {
	t.Helper()
	recordAs(t, c, r, []Field{{"Content-Type", "text/plain"}}, body)
}

func recordAs(t testing.TB, c *Cassette, r *Request, header []Field, body string) {
	t.Helper()
	take(t, c, r, header, body)
	if c.Mode() == Auto {
		c.Rewind()
	}
}

// take records an exchange without a rewind.
func take(t testing.TB, c *Cassette, r *Request, header []Field, body string) {
	t.Helper()
	taking := c.Begin(r)
	taking.Head(200, "OK", header, false)
	_ = taking.Body([]byte(body))
	if err := taking.End(nil); err != nil {
		t.Fatal(err)
	}
}

// answer returns the body of the recorded response, or "unknown".
func answer(t testing.TB, c *Cassette, r *Request) string {
	t.Helper()
	if err := c.Flush(); err != nil && !strings.Contains(err.Error(), "HAR") {
		t.Fatal(err)
	}
	found, err := c.Find(r)
	if _, unknown := errors.AsType[*UnknownError](err); err != nil && !unknown {
		t.Fatal(err)
	}
	if found == nil {
		return "unknown"
	}
	return string(found.Body)
}

// tokenOf returns the first value of the JSON object that answers a request.
func tokenOf(t testing.TB, c *Cassette, r *Request) string {
	t.Helper()
	return strings.Split(answer(t, c, r), `"`)[3]
}

func contentOf(t testing.TB, c *Cassette) string {
	t.Helper()
	if err := c.Flush(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(c.File())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func compressed(text string) string {
	var to bytes.Buffer
	w := gzip.NewWriter(&to)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return to.String()
}

func TestARecordedRequestIsKnownAtOnceAndAfterARestart(t *testing.T) {
	c := open(t, Options{})
	binary := string([]byte{0, 255, 254, '\n', 128})
	for target, body := range map[string]string{"/a": "one", "/a?b=c": "two", "/empty": "", "/binary": binary, "/lines": "a\r\nb\u2028 <&> \"\\"} {
		if got := answer(t, c, get(target)); got != "unknown" {
			t.Fatalf("%s: %q before it was recorded", target, got)
		}
		record(t, c, get(target), body)
		contentOf(t, c)
		again := open(t, Options{File: c.File(), Mode: Play})
		if now, then := answer(t, c, get(target)), answer(t, again, get(target)); now != body || then != body {
			t.Errorf("%s: %q, after a restart %q, want %q", target, now, then, body)
		}
	}
}

func TestACompressedBodyIsInTheFileOnlyAsText(t *testing.T) {
	c := open(t, Options{})
	header := []Field{{"Content-Type", "application/json"}, {"Content-Encoding", "gzip"}}
	recordAs(t, c, get("/"), header, compressed(`{"name":"readable"}`))
	if file := contentOf(t, c); strings.Contains(file, "H4sI") || !strings.Contains(file, `{\"name\":\"readable\"}`) { // gzip in base64
		t.Errorf("the file contains %s", file)
	}
	edited := strings.Replace(contentOf(t, c), "readable", "edited", 1)
	if err := os.WriteFile(c.File(), []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	if plain, ok := decode("gzip", []byte(answer(t, c, get("/")))); !ok || string(plain) != `{"name":"edited"}` {
		t.Errorf("after an edit: %q", plain)
	}
}

func TestACredentialInACompressedBodyIsReplaced(t *testing.T) {
	c := open(t, Options{})
	recordAs(t, c, get("/"), []Field{{"Content-Type", "application/json"}, {"Content-Encoding", "gzip"}}, compressed(`{"access_token":"t0p-secret"}`))
	plain, ok := decode("gzip", []byte(answer(t, c, get("/"))))
	if !ok || redact.WithoutNumbers(string(plain)) != `{"access_token":"`+redact.Wildcard+`"}` {
		t.Errorf("played %q", plain)
	}
	if text := contentOf(t, c); strings.Contains(text, "t0p-secret") || strings.Contains(text, "_compressed") {
		t.Errorf("the file contains the credential, or the original body:\n%s", text)
	}
}

func TestIdenticalRequestsGetTheRecordedResponsesInTheirOrderAndThenTheLast(t *testing.T) {
	c := open(t, Options{Mode: Record})
	for _, body := range []string{"pending", "pending", "done"} {
		record(t, c, get("/job"), body)
	}
	contentOf(t, c)
	played := open(t, Options{File: c.File(), Mode: Play})
	for i, want := range []string{"pending", "pending", "done", "done", "done"} {
		if got := answer(t, played, get("/job")); got != want {
			t.Errorf("answer %d: %s, want %s", i, got, want)
		}
	}
}

func TestModeRecordReplacesTheRequestsThatItSees(t *testing.T) {
	c := open(t, Options{})
	record(t, c, get("/a"), "old")
	record(t, c, get("/b"), "kept")
	contentOf(t, c)
	again := open(t, Options{File: c.File(), Mode: Record})
	if got := answer(t, again, get("/a")); got != "unknown" {
		t.Errorf("mode record answers %q", got)
	}
	record(t, again, get("/a"), "new")
	record(t, again, get("/a"), "newer")
	contentOf(t, again)
	played := open(t, Options{File: c.File(), Mode: Play})
	if a, a2, b := answer(t, played, get("/a")), answer(t, played, get("/a")), answer(t, played, get("/b")); a != "new" || a2 != "newer" || b != "kept" {
		t.Errorf("%s, %s, %s", a, a2, b)
	}
}

// The order in the file depends on the requests alone, so that a diff shows what is new.
func TestTheFileIsTheSameInWhateverOrderRequestsAreRecorded(t *testing.T) {
	var texts []string
	for _, order := range [][]string{{"/a", "/b?x=1", "/c"}, {"/c", "/a", "/b?x=1"}} {
		c := open(t, Options{})
		for _, target := range order {
			record(t, c, get(target), target)
		}
		var lines []string
		for line := range strings.Lines(contentOf(t, c)) {
			if !strings.Contains(line, `"startedDateTime"`) && !strings.Contains(line, `"time"`) && !strings.Contains(line, `"wait"`) && !strings.Contains(line, `"receive"`) {
				lines = append(lines, line)
			}
		}
		texts = append(texts, strings.Join(lines, ""))
	}
	if texts[0] != texts[1] {
		t.Errorf("%s\n\ndiffers from\n%s", texts[0], texts[1])
	}
}

func TestSidecarsThatWriteOneCassetteLoseNothing(t *testing.T) {
	file := filepath.Join(t.TempDir(), "shared.har")
	const each = 40
	var all sync.WaitGroup
	var sidecars []*Cassette
	for sidecar := range 3 {
		c := open(t, Options{File: file})
		sidecars = append(sidecars, c)
		for worker := range 2 {
			all.Go(func() {
				for i := range each {
					record(t, c, get(fmt.Sprintf("/%d/%d/%d", sidecar, worker, i)), "x")
				}
			})
		}
	}
	all.Wait()
	for _, c := range sidecars {
		contentOf(t, c)
	}
	if n := open(t, Options{File: file}).Len(); n != 3*2*each {
		t.Errorf("%d requests are in the file, want %d", n, 3*2*each)
	}
}

func TestRecordingsOfAnotherSidecarArePlayed(t *testing.T) {
	a := open(t, Options{})
	b := open(t, Options{File: a.File()})
	record(t, a, get("/a"), "from a")
	contentOf(t, a)
	if got := answer(t, b, get("/a")); got != "from a" {
		t.Errorf("b answers %q", got)
	}
}

// A file with the marks of a merge conflict is not overwritten.
func TestAFileThatWasDamagedIsReportedAndLeftAlone(t *testing.T) {
	var warnings []string
	c := open(t, Options{Warn: func(err error) { warnings = append(warnings, err.Error()) }})
	record(t, c, get("/a"), "a")
	whole := contentOf(t, c)
	damaged := "<<<<<<< HEAD\n" + whole
	if err := os.WriteFile(c.File(), []byte(damaged), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := answer(t, c, get("/a")); got != "a" || len(warnings) != 1 || !strings.Contains(warnings[0], "api.har:1:1: this is not a HAR file") {
		t.Errorf("answers %q, warnings %q", got, warnings)
	}
	taking := c.Begin(get("/b"))
	taking.Head(200, "", nil, false)
	_ = taking.Body([]byte("b"))
	if err := errors.Join(taking.End(nil), c.Flush()); err == nil || !strings.Contains(err.Error(), "not a HAR file") {
		t.Errorf("recording into a damaged file: %v", err)
	}
	if now, err := os.ReadFile(c.File()); string(now) != damaged {
		t.Errorf("the file was changed to %s (%v)", now, err)
	}
	if err := os.WriteFile(c.File(), []byte(whole), 0o600); err != nil {
		t.Fatal(err)
	}
	record(t, c, get("/c"), "c")
	contentOf(t, c)
	if n := open(t, Options{File: c.File()}).Len(); n != 3 {
		t.Errorf("after the repair there are %d requests, want 3", n)
	}
}

func TestAFolderThatCannotBeWrittenIsReportedWithWhatToDo(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(folder, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c := &Cassette{options: Options{File: filepath.Join(folder, "api.har")}}
	if err := c.CheckWritable(); err == nil || !strings.Contains(err.Error(), folder) {
		t.Errorf("a file in place of the folder: %v", err)
	}
	dropRoot(t)
	readOnly, err := os.MkdirTemp("/tmp", "cassette") // the test's own folder may be root's
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(readOnly)
	if err := os.Chmod(readOnly, 0o500); err != nil {
		t.Fatal(err)
	}
	c = open(t, Options{File: filepath.Join(readOnly, "api.har")})
	if err := c.CheckWritable(); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("let uid %d write to the directory %s", os.Geteuid(), readOnly)) ||
		!strings.Contains(err.Error(), "with :z") {
		t.Errorf("a read-only folder: %v", err)
	}
}

func TestAFileThatIsNotHARIsRefusedWithThePosition(t *testing.T) {
	for text, want := range map[string]string{
		"":                           ":1:1: this is not a HAR file: unexpected end",
		"{\n  \"log\": {,\n":         ":2:11: this is not a HAR file: invalid character ','",
		"[]":                         "it must be an object",
		"{}":                         `it has no "log"`,
		`{"log": {}}`:                `:1:9: this is not a HAR file: its log has no "entries"`,
		`{"log": {"entries": 1}}`:    "entries must be a list",
		`{"log": {"entries": []}} x`: ":1:26:",
		"PK\x03\x04":                 "it is an archive",
	} {
		file := filepath.Join(t.TempDir(), "a.har")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(Options{File: file}); err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), file) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// Browsers leave out the content coding, and record requests that were blocked.
func TestAFileOfABrowserCanBePlayed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "browser.har")
	text := `{"log": {"version": "1.2", "creator": {"name": "WebInspector", "version": "537.36"}, "pages": [{"id": "page_1"}], "entries": [
		{"_priority": "High", "request": {"method": "GET", "url": "https://api.example.com/v1/list?q=a%20b#top"}, "response": {"status": 200, "statusText": "",
			"headers": [{"name": "content-encoding", "value": "br"}, {"name": "content-length", "value": "7"}], "content": {"text": "[1,  2]"}}},
		{"request": {"method": "POST", "url": "https://api.example.com/form", "postData": {"mimeType": "application/x-www-form-urlencoded", "params": [{"name": "a", "value": "b c"}]}},
			"response": {"status": 201, "content": {"text": "made"}}},
		{"request": {"method": "GET", "url": "https://ads.example.com/"}, "response": {"status": 0}}]}}`
	if err := os.WriteFile(file, []byte("\ufeff"+text), 0o600); err != nil {
		t.Fatal(err)
	}
	c := open(t, Options{File: file})
	found, err := c.Find(get("/v1/list?q=a+b"))
	if err != nil || found == nil || string(found.Body) != "[1,  2]" || valueOf(found.Header, "Content-Encoding") != "" {
		t.Errorf("%+v, %v", found, err)
	}
	if got := answer(t, c, post("/form", "application/x-www-form-urlencoded", "a=b+c")); got != "made" {
		t.Errorf("the form: %q", got)
	}
	record(t, c, get("/new"), "new")
	for _, kept := range []string{`"_priority": "High"`, `"id": "page_1"`} {
		if !strings.Contains(contentOf(t, c), kept) {
			t.Errorf("%s is lost", kept)
		}
	}
}

func TestALargeBodyIsNotRecorded(t *testing.T) {
	taking := open(t, Options{}).Begin(get("/"))
	taking.Head(200, "", nil, true)
	part := make([]byte, MaxBody/2)
	for i, want := range []bool{true, true, false} {
		if (taking.Body(part) == nil) != want {
			t.Errorf("part %d of half of MaxBody: accepted is %v", i, !want)
		}
	}
}

func TestABodyInWhichCredentialsCannotBeFoundIsNotRecorded(t *testing.T) {
	c := open(t, Options{})
	taking := c.Begin(get("/"))
	taking.Head(200, "", []Field{{"Content-Encoding", "br"}}, true)
	_ = taking.Body([]byte("?"))
	if err := taking.End(nil); err == nil || !strings.Contains(err.Error(), "Content-Encoding: br") || c.Len() != 0 {
		t.Errorf("%v", err)
	}
}

func TestAnEventStreamIsDividedIntoEventsWithTheirPauses(t *testing.T) {
	began := time.Now()
	stream := "data: a\n\n: comment\r\n\r\ndata: b\ndata: c\n\nda"
	arrivals := []arrival{{5, began}, {9, began.Add(time.Second)}, {len(stream) - 2, began.Add(3 * time.Second)}, {len(stream), began.Add(7 * time.Second)}}
	if got := fmt.Sprint(eventsOf(stream), pauses(stream, arrivals)); got != "[9 13 17 2] [0 2000 0 4000]" {
		t.Error(got)
	}
	c := open(t, Options{Pauses: true})
	header := []Field{{"Content-Type", "text/event-stream"}}
	recordAs(t, c, get("/"), header, stream)
	edited := strings.Replace(contentOf(t, c), "\"_pauses\": [\n            0,\n            0,", "\"_pauses\": [\n            0,\n            250,", 1)
	if err := os.WriteFile(c.File(), []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	found, _ := c.Find(get("/"))
	if found == nil || len(found.Events) != 4 || found.Events[1] != (Event{13, 250 * time.Millisecond}) {
		t.Errorf("%+v", found)
	}
}

// Any text that is read without an error can be written and read again, and then has the same entries.
func FuzzAFileThatIsReadIsWrittenWithTheSameEntries(f *testing.F) {
	f.Add([]byte(`{"log": {"entries": [{"request": {"method": "GET", "url": "http://a/b?c=d", "headers": [{"name": "A", "value": "b"}]}, "response": {"status": 200, "content": {"text": "x"}}}]}}`))
	f.Add([]byte(`{"log": {"pages": [], "entries": [{"request": {"method": "POST", "url": "/", "postData": {"text": "{}", "mimeType": "application/json"}}, "response": {"status": 200, "headers": [{"name": "Content-Type", "value": "text/event-stream"}], "content": {"text": "a\n\nb"}, "_pauses": [-1]}}]}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		r := newRules(Options{})
		first, err := r.parse("a.har", bytes.NewReader(text), nil)
		if err != nil {
			return
		}
		var written bytes.Buffer
		if err := first.writeTo(&written); err != nil || !json.Valid(written.Bytes()) {
			t.Fatalf("wrote %s (%v)", &written, err)
		}
		again, err := r.parse("a.har", bytes.NewReader(written.Bytes()), nil)
		if err != nil || len(again.entries) != len(first.entries) {
			t.Fatalf("%d entries, then %d (%v)", len(first.entries), len(again.entries), err)
		}
		for i, e := range first.entries {
			before, _ := r.response(e, get("/"))
			after, _ := r.response(again.entries[i], get("/"))
			if e.key != again.entries[i].key || !reflect.DeepEqual(before, after) {
				t.Errorf("entry %d differs:\n%s\n%s", i, e.text, again.entries[i].text)
			}
		}
	})
}

// dropRoot makes a process of root, who may write everywhere, act as another user until the test ends.
func dropRoot(t *testing.T) {
	t.Helper()
	const nobody = 65534
	before := os.Geteuid()
	become := func(uid int) {
		if err := syscall.Seteuid(uid); err != nil {
			t.Fatal(err)
		}
	}
	become(cmp.Or(before, nobody))
	t.Cleanup(func() { become(before) })
}
