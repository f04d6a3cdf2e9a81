package cassette

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"
)

// released returns the exchanges that the cassettes of versions 1 and 2 in testdata have.
// The body of each response is its name.
func released() map[string]*Request {
	const multipart = "--b\r\nContent-Disposition: form-data; name=\"password\"\r\n\r\npa55word\r\n--b--\r\n"
	return map[string]*Request{
		"query":                get("/query?b=1&access_token=abc123&key=k"),
		"URL in a query":       get("/query?next=https%3A%2F%2Fa%2F%3Ftoken%3Dabc123%26b%3D1"),
		"key in a path":        with(get("/keys/madeup-key-123"), "X-Api-Key", "madeup-key-123"),
		"known form":           get("/keys?a=sk_test_madeUpKey"),
		"basic":                with(get("/basic"), "Authorization", "Basic YW5uOnBhNTV3b3Jk"),
		"range":                with(get("/file"), "Range", "bytes=0-1"),
		"JSON":                 post("/json", jsonType, `{"user":"ann","password":"pa55word","pin":1234,"auth":{"type":"a"}}`),
		"form":                 post("/form", formType, "a=b+c&client_secret=abc123&card[token]=tok_visa"),
		"multipart":            post("/multipart", "multipart/form-data; boundary=b", multipart),
		"XML":                  post("/xml", "text/xml", `<?xml version="1.0"?><a><password>pa55word</password></a>`),
		"XML as a form":        post("/curl/xml", formType, `<?xml version="1.0"?><a><password>pa55word</password></a>`),
		"JSON as a form":       post("/curl/1", formType, `{"callback":"https://shop.test/paid?token=abc123"}`),
		"JSON as two pairs":    post("/curl/2", formType, `{"callback":"https://shop.test/?token=abc","note":"a&b"}`),
		"JSON as a form value": post("/curl/3", formType, `{"callback":"https://shop.test/?next=/paid?token=abc123"}`),
		"plain JSON as a form": post("/curl/4", formType, `{"callback":"https://shop.test/?page=1"}`),
		"source":               post("/source", "text/plain", "def connect(host, password=None):"),
		"compressed":           with(post("/gzip", jsonType, compressed(`{"token":"abc123"}`)), "Content-Encoding", "gzip"),
		"a cookie":             with(get("/time?zone=America/Sao_Paulo"), "Cookie", "tz=America/Sao_Paulo"),
		"varies":               with(get("/varies"), "Accept-Language", "de"),
	}
}

func TestCassettesOfEarlierReleasesPlayAndCanBeRecordedAgain(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"e6cf91c", "4e0a439"} {
		file, err := os.ReadFile("testdata/" + release + ".har")
		if err != nil {
			t.Fatal(err)
		}
		o := Options{File: write(t, t.TempDir(), "a.har", string(file)), Warn: func(err error) { t.Errorf("%s: %v", release, err) }}
		c := open(t, o.in(Play))
		for name, request := range released() {
			expect(t, c, request, name)
		}
		c = open(t, o.in(Record))
		for name, request := range released() {
			take(t, c, request, nil, "new "+name)
		}
		contentOf(t, c)
		c = open(t, o.in(Play))
		for name, request := range released() {
			expect(t, c, request, "new "+name, "new "+name)
		}
	}
}

// withUnrecognizedSecrets returns the exchanges in testdata/95514ae.har. Its entries have kept their secrets,
// or a part of them.
func withUnrecognizedSecrets() map[string]*Request {
	filling := strings.Repeat("MadeUp7", 4)
	value := func(path, v string) *Request { return post(path, jsonType, `{"value":"`+v+`"}`) }
	return map[string]*Request{
		"one key":       get("/keys/github_pat_1" + filling),
		"another key":   get("/keys/github_pat_2" + filling),
		"no key":        get("/keys/current"),
		"kept":          value("/kept", "whsec_1"+filling),
		"learned":       with(value("/learned", "xapp-1-"+filling), "X-Api-Key", "xapp-1-"+filling),
		"with a prefix": with(value("/prefix", "whsec_2"+filling), "X-Api-Key", "whsec_2"+filling),
		"its beginning": value("/beginning", "ghs_1_eyJ"+filling+".eyJ"+filling+"."+filling),
		"its end":       value("/end", "glcbt-eyJ"+filling+".eyJ"+filling+"."+filling),
		"base64":        upload(listedKey),
		"offset 0":      upload("KE=" + listedKey + "\nA=b"),
		"offset 1":      upload("KEY=" + listedKey + "\nA=b"),
		"offset 2":      upload("K=" + listedKey + "\nA=b"),
		"also plain":    post("/"+listedKey, jsonType, string(upload("K="+listedKey).Body)),
	}
}

func TestACassettePlaysAlthoughMoreOfItsValuesCountAsCredentials(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("testdata/95514ae.har")
	if err != nil {
		t.Fatal(err)
	}
	o := Options{File: write(t, t.TempDir(), "a.har", string(file)), Variables: map[string]string{"KEY": listedKey}, Warn: func(err error) { t.Error(err) }}
	for _, mode := range []Mode{Play, Auto} {
		c := open(t, o.in(mode))
		for name, request := range withUnrecognizedSecrets() {
			expect(t, c, request, name, name)
		}
		expect(t, c, get("/keys/new"), "unknown")
	}
}

func TestAPartlyReplacedKeyPlaysNextToAnotherKey(t *testing.T) {
	t.Parallel()
	filling := strings.Repeat("MadeUp7", 4)
	rest := ".eyJ" + filling + "." + filling
	request := post("/", "text/plain", "ghs_1_eyJ"+filling+rest+" and ghp_"+filling)
	c := open(t, Options{})
	record(t, c, request, "found")
	earlier := strings.Replace(contentOf(t, c), " and ghp_", rest+" and ghp_", 1)
	expect(t, open(t, Options{File: write(t, t.TempDir(), "a.har", earlier), Mode: Play}), request, "found")
}

func TestACompressedCopyPlaysWhileItEqualsTheTextAndIsDroppedAfterAnEdit(t *testing.T) {
	t.Parallel()
	sent := compressed("a secret")
	sent = sent[:4] + "time" + sent[8:] // a header that the cassette would not write
	copied := base64.StdEncoding.EncodeToString([]byte(sent))
	file := func(body string) string {
		return write(t, t.TempDir(), "a.har", `{"log": {"entries": [{"_outrider": 2, "request": {"method": "GET", "url": "/"}, "response": {"status": 200,
			"headers": [{"name": "Content-Encoding", "value": "gzip"}], "content": {"text": "`+body+`", "_compressed": "`+copied+`"}}}]}}`)
	}
	for _, mode := range []Mode{Play, Auto} {
		c := open(t, Options{File: file("a secret"), Mode: mode})
		if expect(t, c, get("/"), sent); c.StaleCopies() != nil || !strings.Contains(contentOf(t, c), copied) {
			t.Errorf("%s: an equal copy is not kept: %v", mode, c.StaleCopies())
		}
		c = open(t, Options{File: file("removed"), Mode: mode})
		if err := c.StaleCopies(); err == nil || !strings.Contains(err.Error(), "in entry 1,") || strings.Contains(contentOf(t, c), copied) != (mode == Play) {
			t.Errorf("%s: %v, and the file has %s", mode, c.StaleCopies(), contentOf(t, c))
		}
		expect(t, restarted(t, c), get("/"), compressed("removed"))
	}
}

func TestAnEntryWithATokenInItsPathPlaysAndIsReplaced(t *testing.T) {
	t.Parallel()
	target := "/bot123456:" + strings.Repeat("MadeUp7", 5)
	c := open(t, Options{File: write(t, t.TempDir(), "a.har", `{"log": {"entries": [{"_outrider": 2, "request": {"method": "GET", "url": "`+target+`"},
		"response": {"status": 200, "content": {"text": "old"}}}]}}`)})
	expect(t, c, get(target), "old")
	expect(t, c, get(target+"8"), "unknown")
	c = open(t, c.options.in(Record))
	if record(t, c, get(target), "new"); strings.Contains(contentOf(t, c), "MadeUp") {
		t.Error(contentOf(t, c))
	}
}
