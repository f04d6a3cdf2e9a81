package cassette

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func write(t *testing.T, folder, name, text string) string {
	t.Helper()
	file := filepath.Join(folder, name)
	if err := errors.Join(os.MkdirAll(folder, 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	return file
}

func export(entries ...string) string {
	return `{"log": {"entries": [` + strings.Join(entries, ",") + `], "creator": {"name": "a browser"}}}`
}

// exported returns an entry with odd types in the members that are not used.
func exported(url, response string) string {
	return `{"time": 1.5, "startedDateTime": 0, "cache": [], "timings": {"wait": "2"},
		"request": {"method": "GET", "url": "` + url + `", "cookies": {}, "bodySize": null}, "response": {` + response + `}}`
}

func TestExportedResponsesArePlayed(t *testing.T) {
	for response, want := range map[string]string{
		`"status": "200", "content": {"text": "tea", "size": "3", "mimeType": "text/plain"}`:                                         "200 [{Content-Type text/plain}] tea",
		`"status": 200, "headers": [{"name": "A", "value": "1\n2"}, {"name": "B", "value": 3}, {"name": ":status", "value": "200"}]`: "200 [{A 1} {A 2} {B 3}] ",
		`"status": 200, "content": {"text": "é", "mimeType": "text/plain; charset=latin1"}`:                                          "200 [{Content-Type text/plain; charset=latin1}] \xe9",

		`"status": 200, "content": {"text": "dGVhcw", "encoding": "base64"}`: "200 [] teas",
		`"status": 200, "content": {"_file": "body.txt"}`:                    "200 [] attached",
		`"status": 304, "content": {"text": "cached"}`:                       "200 [] cached",
		`"status": 302, "content": {"size": 120}`:                            "302 [] ",
	} {
		folder, text := t.TempDir(), export(exported("/100%", response))
		write(t, folder, "body.txt", "attached")
		wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		for _, text := range []string{text, wide} {
			c := open(t, Options{File: write(t, folder, "a.har", text)})
			if r := played(t, c, get("/100%")); fmt.Sprintf("%d %v %s", r.Status, r.Header, r.Body) != want || c.Unplayable() != nil {
				t.Errorf("%s: %+v, %v", response, r, c.Unplayable())
			}
		}
	}
}

func TestAnEntryThatCannotBePlayedIsNamedGivesAnErrorAndSurvivesARewrite(t *testing.T) {
	outside := write(t, t.TempDir(), "outside", "private")
	folder := filepath.Dir(write(t, outside+".d", "a.har", ""))
	if err := os.Symlink(outside, filepath.Join(folder, "link")); err != nil {
		t.Fatal(err)
	}
	for response, want := range map[string]string{
		`"status": 0`:                           "no final response",
		`"status": 304`:                         "without the cached body",
		`"status": 200, "content": {"size": 3}`: "exported without its body",
		`"status": 200, "content": {"size": 3, "text": ""}`:             "exported without its body",
		`"status": 200, "content": {"text": "?", "encoding": "base64"}`: "not valid base64",
		`"status": 200, "content": {"text": "1f8b", "_isBinary": true}`: "hexadecimal",
		`"status": 200, "content": {"text": {}}`:                        "response.content.text must not be of type object",
		`"status": 200, "headers": [{"name": "a b"}]`:                   `"a b" is not valid`,
		`"status": 200, "content": {"_file": "missing"}`:                "no such file",
		`"status": 200, "content": {"_file": "."}`:                      "not a regular file",
		`"status": 200, "content": {"_file": "../outside"}`:             "escapes",
		`"status": 200, "content": {"_file": "link"}`:                   "escapes",
		`"status": 200, "content": {"_file": "` + outside + `"}`:        "escapes",
	} {
		c := open(t, Options{File: write(t, folder, "a.har", export("null", exported("/a", response)))})
		record(t, c, get("/new"), "new")
		c = restarted(t, c)
		expectError(t, c, get("/a"), want)
		if err := fmt.Sprint(c.Unplayable()); !strings.Contains(err, "2 of 3 entries") || !strings.Contains(err, "entry 2 (GET /a)") || !strings.Contains(err, want) {
			t.Errorf("%s: %s", response, err)
		}
	}
}

func TestAnExportAnswersWithItsBestEntry(t *testing.T) {
	says := func(text string) string { return `"status": 200, "content": {"text": "` + text + `"}` }
	c := open(t, Options{File: write(t, t.TempDir(), "a.har", export(
		exported("https://ads.example.com/", says("ad")), exported("https://api.example.com:443", says("api")),
		exported("/a", `"status": 0`), exported("/a", `"status": 304`), exported("/a", says("a")), exported("/b", `"status": 304`),
		exported("/pay?token=good", says("paid")), exported("/pay?token=bad", says("declined")),
	))})
	expect(t, c, get("/"), "api")
	expect(t, c, get("/a"), "a")
	expect(t, c, get("/pay?token=bad"), "declined")
	if r := played(t, c, with(get("/b"), "If-None-Match", `"1"`)); r.Status != 304 {
		t.Errorf("a conditional request got %d", r.Status)
	}
}

// The file is a real recording in version 1 of the format, and these were its answers then.
func TestVersion1PlaysAsBeforeAlsoAfterARewrite(t *testing.T) {
	text, err := os.ReadFile("testdata/version1.har")
	if err != nil {
		t.Fatal(err)
	}
	c := open(t, Options{File: write(t, t.TempDir(), "a.har", string(text)), Redact: []string{"!token"}})
	for range 2 {
		expect(t, c, post("/login", jsonType, `{"auth":{"user":"bob","pin":7}}`), `{"access_token":"xxxxxxxxxxxx"}`)
		expect(t, c, get("/sessions/xxxxxxxxxxxx"), "session")
		expect(t, c, get("/sessions/another"), "session")
		expect(t, c, post("/pay", formType, "card[token]=any"), "paid", "declined", "declined")
		expect(t, c, post("/curl", formType, `{"password":"wrong"}`), "no")
		expect(t, c, post("/curl", formType, `{"password":"right"}`), "yes")
		expect(t, c, get("/logs?nextForwardToken=f2"), "page")
		expectError(t, c, with(get("/unknown"), "Authorization", "Bearer xxxxxxxxxxxx"), "placeholder")
		expectError(t, c, get("/unknown/xxxxxxxxxxxx"), "placeholder")
		record(t, c, get("/new"), "new")
		c = restarted(t, c)
	}
}

// The garbage collector lets the heap grow to twice of what is in use.
func TestACassetteKeepsLittleMoreThanItsFileInMemory(t *testing.T) {
	inUse := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties pools
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	var entries []string
	for i := range 50 {
		entries = append(entries, fmt.Sprintf(`{"request": {"method": "POST", "url": "/%d", "postData": {"text": %[2]q}},
			"response": {"status": 200, "content": {"text": %[2]q}}}`, i, `{"password":"xxxx","a":"`+strings.Repeat("tea ", 4000)+`"}`))
	}
	size, file := len(export(entries...)), write(t, t.TempDir(), "a.har", export(entries...))
	before := inUse()
	c := open(t, Options{File: file})
	if used := inUse() - before; used > size*3/2 || c.Len() != 50 {
		t.Errorf("%d entries of %d bytes take %d", c.Len(), size, used)
	}
}

func TestFieldsInLatin1KeepTheirBytes(t *testing.T) {
	const name = "caf\xe9.txt"
	c, request := open(t, Options{Match: []string{"header:X-File"}}), with(get("/"), "X-File", name)
	recordAs(t, c, request, []Field{{"Content-Disposition", name}}, "")
	if got := valueOf(played(t, restarted(t, c), request).Header, "Content-Disposition"); got != name {
		t.Errorf("%q, want %q", got, name)
	}
}

func TestAMultipartFormWithoutItsTextIsNamedUnlessBodiesAreNotCompared(t *testing.T) {
	t.Parallel()
	o := Options{File: write(t, t.TempDir(), "a.har", `{"log": {"entries": [{"response": {"status": 200, "content": {"text": "saved"}},
		"request": {"method": "POST", "url": "/upload", "postData": {"mimeType": "multipart/form-data", "params": [{"name": "title", "value": "cat"}]}}}]}}`)}
	if err := open(t, o).Unplayable(); err == nil || !strings.Contains(err.Error(), "entry 1 (POST /upload): its multipart form") {
		t.Errorf("got %v", err)
	}
	o.Match = []string{"method", "path"}
	expect(t, open(t, o), post("/upload", "multipart/form-data; boundary=b", "--b--"), "saved")
}

func TestAnEntryThatCannotBePlayedIsNamedWithoutTheSecretsInItsPath(t *testing.T) {
	t.Parallel()
	file := write(t, t.TempDir(), "a.har", `{"log": {"entries": [{"request": {"method": "GET", "url": "/bot123456:`+strings.Repeat("MadeUp7", 5)+`/MadeUp8/send"}}]}}`)
	err := open(t, Options{File: file, Mode: Play, Variables: map[string]string{"KEY": "MadeUp8"}}).Unplayable()
	if err == nil || !strings.Contains(err.Error(), "(GET /botREDACTED/REDACTED/send)") {
		t.Error(err)
	}
}
