package cassette

import (
	"crypto/md5"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/internal/source/cassette/redact"
)

// exchange records a response, and returns the error of that.
func exchange(c *Cassette, r *Request, a *Response) error {
	taking := c.Begin(r)
	taking.Head(200, a.Reason, a.Header, false)
	if err := taking.Body(a.Body); err != nil {
		taking.Close()
		return err
	}
	return taking.End(a.Trailer)
}

func TestAListedSecretIsReplacedOrItsEntryIsNotWritten(t *testing.T) {
	t.Parallel()
	const key = listedKey
	for place, row := range map[string]struct {
		request  *Request
		response Response
		refused  string
	}{
		"pairs":       {request: with(get("/"), "Authorization", "apikey="+key+", user=ann")},
		"scheme":      {request: with(get("/"), "Authorization", key+" ann")},
		"status line": {request: get("/"), response: Response{Reason: "Invalid key " + key}},
		"header name": {request: with(get("/"), "X-"+key, "1"), refused: "request"},
		"cookie name": {request: get("/"), response: Response{Header: []Field{{"Set-Cookie", key + "=1"}}}, refused: "response"},
		"HTML":        {request: get("/"), response: Response{Body: []byte(strings.ReplaceAll(key, "-", "&#x2D;"))}, refused: "response"},
		"trailer":     {request: get("/"), response: Response{Trailer: []Field{{key, "1"}}}, refused: "response"},
	} {
		c := open(t, Options{Variables: map[string]string{"KEY": key, "HOST": "api.example.com"}})
		record(t, c, get("/first"), "")
		err := exchange(c, row.request, &row.response)
		if (err != nil) != (row.refused != "") || err != nil && !strings.Contains(err.Error(), "the "+row.refused+" has the value of KEY") {
			t.Errorf("%s: %v", place, err)
		}
		if file := contentOf(t, c); strings.Contains(file+fmt.Sprint(err), key) {
			t.Errorf("%s: %s", place, file)
		}
	}
}

func TestKeysAreRecognizedByTheEndOfAHeaderAndByTheirPath(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("MadeUp7", 6)
	header := func(name string) *Request { return with(get("/"), name, value) }
	for request, isSecret := range map[*Request]bool{
		header("Fastly-Key"): true, header("X-Parse-Master-Key"): true, header("X-Authentication"): true,
		header("Idempotency-Key"): false, header("Sec-WebSocket-Key"): false, header("X-Matched-Key"): false, header("X-Varied-Key"): false, header("X-Exempt-Key"): false,
		get("/bot123456:" + value + "/send"): true, get("/file/bot123456%3A" + value + "/a"): true, get("/bottles/" + value): false,
		get("/services/T0MADEUP1/B0MADEUP1/" + value): true, get("/services/shop/orders/" + value): false,
		get("/api/webhooks/123456789012345678/" + value): true, get("/trigger/a/with/key/" + value): true,
		post("/", jsonType, `{"hook":"https://hooks.example/services/T0MADEUP1/B0MADEUP1/`+value+`"}`): true,
	} {
		c := open(t, Options{Match: []string{"path", "body", "header:X-Matched-Key"}, Redact: []string{"!X-Exempt-Key"}, Warn: func(err error) { t.Error(err) }})
		recordAs(t, c, request, []Field{{"Vary", "x-varied-key"}}, "for "+value)
		if file := contentOf(t, c); strings.Contains(file, "for "+value) == isSecret && request.Header != nil || strings.Count(file, value) > 1 == isSecret {
			t.Errorf("%s %v: %s", request.Target, request.Header, file)
		}
		played(t, restarted(t, c), request)
	}
}

func TestAHeaderInVaryTellsRequestsApartAlthoughItEndsInKey(t *testing.T) {
	t.Parallel()
	tenant := func(name string) *Request { return with(get("/"), "X-Tenant-Key", "the-tenant-called-"+name) }
	c := open(t, Options{})
	for _, name := range []string{"ann", "bob"} {
		recordAs(t, c, tenant(name), []Field{{"Vary", "X-Tenant-Key"}}, name)
	}
	c = restarted(t, c)
	expect(t, c, tenant("eve"), "unknown")
	expect(t, c, tenant("bob"), "bob")
}

func TestAnIDInAHeaderThatEndsInKeyStaysInTheResponse(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"marketing-website-prod", "shop2027"} {
		c, request := open(t, Options{}), with(get("/"), "X-Project-Key", id)
		record(t, c, request, id)
		expect(t, restarted(t, c), request, id)
	}
}

func TestTrueAndFalseAreNoCredentials(t *testing.T) {
	t.Parallel()
	const body = `{"hasPassword":"False"}`
	header := []Field{{"Access-Control-Allow-Credentials", "true"}, {"Set-Cookie", "login=true"}}
	c := open(t, Options{})
	recordAs(t, c, get("/"), header, body)
	got := played(t, c, get("/"))
	same(t, fmt.Sprint(got.Header, string(got.Body)), fmt.Sprint(header, body))
}

func TestCompressedBytesThatAClientMayCheckCauseAWarning(t *testing.T) {
	t.Parallel()
	var w warnings
	c, body, coding := open(t, Options{Warn: w.add}), compressed("tea"), Field{"Content-Encoding", "gzip"}
	asking := func(target string) *Request { return with(get(target), "Accept-Encoding", "gzip") }
	recordAs(t, c, asking("/page"), []Field{coding, {"ETag", `"1"`}}, body)
	w.expect(t)
	recordAs(t, c, get("/unasked"), []Field{coding}, body)
	recordAs(t, c, asking("/object"), []Field{coding, {"ETag", fmt.Sprintf(`"%x"`, md5.Sum([]byte(body)))}, {"Content-MD5", "1"}}, body)
	recordAs(t, c, asking("/a.tgz"), []Field{coding}, body)
	w.expect(t, "GET /unasked has a compressed response", "GET /object has a compressed response", "GET /a.tgz has a compressed response")
	same(t, fmt.Sprint(played(t, c, asking("/object")).Header), fmt.Sprint([]Field{coding}))
}

func TestLoginsThatAreRecordedApartGetDifferentPlaceholders(t *testing.T) {
	t.Parallel()
	var numbers [][]int
	for range 2 {
		c := open(t, Options{})
		record(t, c, with(post("/token", "", ""), "Authorization", "Basic made-up"), `{"token":"t0ken-of-ann"}`)
		numbers = append(numbers, redact.Placeholders(contentOf(t, c)))
	}
	if len(numbers[0]) != 2 || shared(numbers[0], numbers[1]) > 0 {
		t.Errorf("the files have the numbers %v", numbers)
	}
}

func TestRecordingAgainKeepsThePlaceholdersWhateverTheSecretsAre(t *testing.T) {
	t.Parallel()
	numbersAfter := func(file, secret string, logsIn bool) []int {
		c := open(t, Options{File: file, Mode: Record})
		if logsIn {
			take(t, c, post("/login", jsonType, `{"password":"pa55-`+secret+`"}`), nil, `{"token":"t0ken-`+secret+`"}`)
		}
		for _, path := range []string{"/a", "/b/t0ken-" + secret} {
			take(t, c, with(get(path), "Authorization", "Bearer t0ken-"+secret), nil, "")
		}
		return redact.Placeholders(contentOf(t, c))
	}
	file := filepath.Join(t.TempDir(), "a.har")
	for _, pair := range [][2][]int{
		{numbersAfter(file, "one", true), numbersAfter(file, "two", true)},
		{numbersAfter("", "one", false), numbersAfter("", "two", false)},
	} {
		if len(pair[0]) == 0 || !slices.Equal(pair[0], pair[1]) {
			t.Errorf("the numbers %v became %v", pair[0], pair[1])
		}
	}
}

func TestAKeyDoesNotInheritTheNumberOfAnotherKeyInTheRun(t *testing.T) {
	t.Parallel()
	send := func(c *Cassette, path, key string) { take(t, c, with(get(path), "X-Api-Key", key), nil, "") }
	c := open(t, Options{Mode: Record})
	send(c, "/a", "key-of-ann")
	send(c, "/b", "key-of-ann")
	c = restarted(t, c)
	send(c, "/a", "key-of-ann")
	send(c, "/b", "key-of-bob")
	if numbers := redact.Placeholders(contentOf(t, c)); len(numbers) != 2 || numbers[0] == numbers[1] {
		t.Errorf("two keys have the numbers %v", numbers)
	}
}

func TestTheTokenOfAWebhookOfTeamsIsReplaced(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("0a", 16)
	c, request := open(t, Options{}), post("/webhookb2/a/IncomingWebhook/"+token+"/b", jsonType, "{}")
	if record(t, c, request, "sent"); strings.Contains(contentOf(t, c), token) {
		t.Error(contentOf(t, c))
	}
	expect(t, restarted(t, c), request, "sent")
}
