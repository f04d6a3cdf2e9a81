package cassette

import (
	"encoding/json"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

const (
	jsonType = "application/json"
	formType = "application/x-www-form-urlencoded"
)

func with(r *Request, name, value string) *Request {
	r.Header = append(r.Header, Field{name, value})
	return r
}

func TestRequestsAreEqualIfTheyMeanTheSame(t *testing.T) {
	multipart := func(boundary, password string) *Request {
		body := "--" + boundary + "\r\nContent-Disposition: form-data; name=\"password\"\r\n\r\n" + password + "\r\n--" + boundary +
			"\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\n\x00\xff\r\n--" + boundary + "--\r\n"
		return post("/", "multipart/form-data; boundary="+boundary, body)
	}
	batch := func(outer, inner, text string) *Request {
		return post("/", "multipart/related; boundary="+outer,
			"--"+outer+"\nContent-Type: multipart/mixed; boundary=\""+inner+"\"\n\n--"+inner+"\n\n"+text+"\n--"+inner+"--\n--"+outer+"--\n")
	}
	ignore := Options{Ignore: []string{"at", "/orders/*", "/files/tmp-*"}}
	long := strings.Repeat("a", 1000)
	for name, c := range map[string]struct {
		a, b *Request
		want bool
		o    Options
	}{
		"JSON with other spaces, order and numbers": {post("/", jsonType, `{"a": 1, "b": [1.0, 1e2]}`), post("/", jsonType, `{"b":[1,100],"a":1}`), true, Options{}},
		"another value":                         {post("/", jsonType, `{"a": 1}`), post("/", jsonType, `{"a": 2}`), false, Options{}},
		"large integers":                        {post("/", jsonType, `[9007199254740993]`), post("/", jsonType, `[9007199254740992]`), false, Options{}},
		"text and number":                       {post("/", jsonType, `{"a": "1"}`), post("/", jsonType, `{"a": 1}`), false, Options{}},
		"another order in a list":               {post("/", jsonType, `[1,2]`), post("/", jsonType, `[2,1]`), false, Options{}},
		"a password":                            {post("/", jsonType, `{"password": "a"}`), post("/", jsonType, `{"password": "another"}`), true, Options{}},
		"no password":                           {post("/", jsonType, `{"password": "a"}`), post("/", jsonType, `{}`), false, Options{}},
		"a query in another order":              {get("/?a=1&b=%20"), get("/?b=+&a=1"), true, Options{}},
		"another query":                         {get("/?a=1"), get("/?a=2"), false, Options{}},
		"a repeated parameter in another order": {get("/?a=1&a=2"), get("/?a=2&a=1"), false, Options{}},
		"a token in the query":                  {get("/?access_token=a"), get("/?access_token=bcd"), true, Options{}},
		"a dummy for a key in the query":        {get("/?key=made-up-key-of-ann&q=1"), get("/?key=BB&q=1"), true, Options{}},
		"a short key in the query":              {get("/?key=dark-mode"), get("/?key=new-cart"), false, Options{}},
		"a short key that redact names":         {get("/?key=AAA"), get("/?key=BB"), true, Options{Redact: []string{"key"}}},
		"true and false":                        {get("/?includeToken=true"), get("/?includeToken=false"), false, Options{}},
		"a key in a form":                       {post("/", formType, "key=a"), post("/", formType, "key=b"), false, Options{}},
		"a form":                                {post("/", formType, "a=1&b=2"), post("/", formType, "b=2&a=1"), true, Options{}},
		"another form":                          {post("/", formType, "a=1&b=2"), post("/", formType, "b=1&a=2"), false, Options{}},
		"multipart with another boundary":       {multipart("x1", "one"), multipart("another", "two"), true, Options{}},
		"another method":                        {get("/"), &Request{Method: "PUT", Target: "/"}, false, Options{}},
		"another method that does not matter":   {get("/"), &Request{Method: "PUT", Target: "/"}, true, Options{Match: []string{"path"}}},
		"another path that does not matter":     {get("/a"), get("/b"), true, Options{Match: []string{"method"}}},
		"a header field":                        {with(get("/"), "Accept", "a"), with(get("/"), "Accept", "b"), true, Options{}},
		"a header field that matters":           {with(get("/"), "accept", "a"), with(get("/"), "Accept", "b"), false, Options{Match: []string{"path", "header:Accept"}}},
		"another part of a file":                {with(get("/"), "Range", "bytes=0-1"), with(get("/"), "Range", "bytes=2-3"), false, Options{}},
		"a value that redact names":             {post("/", jsonType, `{"at": 1, "b": 1}`), post("/", jsonType, `{"at": 222, "b": 1}`), true, Options{Redact: []string{"at"}}},
		"a key that redact excepts":             {get("/?token=visa"), get("/?token=declined"), false, Options{Redact: []string{"!token"}}},
		"compressed and not":                    {with(post("/", jsonType, compressed(`{"a":1}`)), "Content-Encoding", "gzip"), post("/", jsonType, `{"a":1}`), true, Options{}},

		"a nested key that redact excepts": {post("/", formType, "card[token]=a"), post("/", formType, "card[token]=b"), false, Options{Redact: []string{"!token"}}},
		"another test card":                {post("/", formType, "card[token]=tok_visa"), post("/", formType, "card[token]=tok_chargeDeclined"), false, Options{}},
		"another real card":                {get("/?token=tok_1MadeUp"), get("/?token=tok_visa8MadeUp"), true, Options{}},
		"another idempotency token":        {get("/?ClientToken=a"), get("/?ClientToken=b"), true, Options{}},
		"another source of a copy":         {with(get("/"), "x-amz-copy-source", "a"), with(get("/"), "x-amz-copy-source", "b"), false, Options{}},
		"another signature of a source":    {with(get("/"), "x-ms-copy-source", "http://a:1/b?sig=c"), with(get("/"), "x-ms-copy-source", "http://a:2/b?sig=d"), true, Options{}},
		"long fractions":                   {post("/", jsonType, `[1.000000000000000001]`), post("/", jsonType, `[1.000000000000000002]`), false, Options{}},
		"a huge exponent":                  {post("/", jsonType, `[1e999999999, 0.50]`), post("/", jsonType, `[1e999999999,5E-1]`), true, Options{}},
		"a URL in a URL":                   {post("/", jsonType, `["/?a=%2F%3Ftoken%3Db"]`), post("/", jsonType, `["/?a=%2F%3Ftoken%3Dc"]`), true, Options{}},
		"another private key":              {post("/", "", "-----BEGIN PRIVATE KEY-----\n"+long), post("/", "", "-----BEGIN PRIVATE KEY-----\nb"+long), true, Options{}},
		"another page":                     {get("/?nextForwardToken=a"), get("/?nextForwardToken=b"), false, Options{}},
		"another operation of AWS":         {with(get("/"), "X-Amz-Target", "Get"), with(get("/"), "X-Amz-Target", "Delete"), false, Options{}},
		"another operation of SOAP 1.1":    {with(get("/"), "SOAPAction", "a"), with(get("/"), "SOAPAction", "b"), false, Options{}},
		"another operation of SOAP 1.2":    {post("/", "application/soap+xml; action=a", ""), post("/", "application/soap+xml; action=b", ""), false, Options{}},
		"other nested boundaries":          {batch("==1==", "c1", "a"), batch("==22==", "c22", "a"), true, Options{}},
		"another nested part":              {batch("1", "c", "a"), batch("1", "c", "b"), false, Options{}},
		"another end of a long body":       {post("/", "", long+"1"), post("/", "", long+"2"), false, Options{}},
		"another letter of Latin-1":        {post("/", jsonType, "[\"\xe8\"]"), post("/", jsonType, "[\"\xe9\"]"), false, Options{}},
		"data that looks like a mask":      {get("/xxxxxxxxxx"), get("/a"), false, Options{}},
		"ignored values":                   {post("/?at=1", jsonType, `{"a":{"at":[1]}}`), post("/", jsonType, `{"a":{"at":"now"}}`), true, ignore},
		"an ignored element":               {post("/", "text/xml", "<at>1</at>"), post("/", "text/xml", "<at>22</at>"), true, ignore},
		"a value beside an ignored one":    {post("/", formType, "x[at]=1&a=1"), post("/", formType, "x[at]=1&a=2"), false, ignore},
		"an ignored segment":               {get("/orders/1/items"), get("/orders/22/items"), true, ignore},
		"a segment after an ignored one":   {get("/orders/1/items"), get("/orders/1/refunds"), false, ignore},
		"an ignored part of a segment":     {get("/files/tmp-1"), get("/files/tmp-2"), true, ignore},
		"a segment with another start":     {get("/files/tmp-1"), get("/files/other"), false, ignore},
	} {
		recorded := open(t, c.o)
		record(t, recorded, c.a, "known")
		if got := answer(t, restarted(t, recorded), c.b) == "known"; got != c.want {
			t.Errorf("%s: equal is %v", name, got)
		}
		if answer(t, recorded, c.a) != "known" {
			t.Errorf("%s: the request does not equal itself", name)
		}
	}
}

// A token that is also in the path or in an unnamed value is replaced there and ignored.
func TestACredentialIsIgnoredWhereverItOccurs(t *testing.T) {
	request := func(token, amount string) *Request {
		r := post("/sessions/"+token+"/pay", jsonType, `{"note":"for `+token+`","amount":`+amount+`}`)
		r.Header = append(r.Header, Field{"Authorization", "Bearer " + token})
		return r
	}
	c := open(t, Options{})
	record(t, c, request("t0ken-of-ann", "5"), "known")
	if strings.Contains(contentOf(t, c), "t0ken") {
		t.Errorf("the file contains the token:\n%s", contentOf(t, c))
	}
	if c = restarted(t, c); answer(t, c, request("an0ther-t0ken-of-bob", "5")) != "known" || answer(t, c, request("t0ken-of-ann", "6")) == "known" {
		t.Error("the token matters, or the amount does not")
	}
}

func TestAnUnknownRequestIsComparedWithTheClosestOne(t *testing.T) {
	c := open(t, Options{})
	record(t, c, post("/v1/charges", jsonType, `{"amount": 100, "card": {"brand": "visa"}, "lines": [{"sku": "a"}]}`), "")
	record(t, c, get("/v1/charges/1?expand=all"), "")
	record(t, c, post("/text", "text/plain", "hello world"), "")
	contentOf(t, c)
	played := open(t, Options{File: c.File(), Mode: Play, Reason: "because of CI"})
	for want, r := range map[string]*Request{
		`POST /v1/charges: amount is 200, recorded 100; because of CI`:             post("/v1/charges", jsonType, `{"amount": 200, "card": {"brand": "visa"}, "lines": [{"sku": "a"}]}`),
		`card.brand is "amex", recorded "visa"; lines[0].sku is "b", recorded "a"`: post("/v1/charges", jsonType, `{"amount": 100, "card": {"brand": "amex"}, "lines": [{"sku": "b"}]}`),
		`amount is missing, recorded 100; note is "x", not recorded`:               post("/v1/charges", jsonType, `{"note": "x", "card": {"brand": "visa"}, "lines": [{"sku": "a"}]}`),
		`GET /v1/charges/1?expand=all: query: expand is "none", recorded "all"`:    get("/v1/charges/1?expand=none"),
		`the path is /v1/charges/2, recorded /v1/charges/1`:                        get("/v1/charges/2?expand=all"),
		`the method is DELETE, recorded GET`:                                       {Method: "DELETE", Target: "/v1/charges/1?expand=all"},
		`the body differs from byte 6: "there", recorded "world"`:                  post("/text", "text/plain", "hello there"),
		`GET /v1/%1B[31m\x1b is not in the cassette`:                               get("/v1/%1B[31m\x1b"),
	} {
		_, err := played.Find(r)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n  does not contain %s", err, want)
		}
	}
	empty := open(t, Options{Mode: Play})
	if _, err := empty.Find(get("/")); err == nil || !strings.Contains(err.Error(), "which does not exist") {
		t.Errorf("without a file: %v", err)
	}
}

// value generates JSON values of all types.
func value(depth int) *rapid.Generator[any] {
	text := rapid.StringMatching(`[a-z"\\\n/ é<]{0,6}`)
	return rapid.Custom(func(t *rapid.T) any {
		switch rapid.IntRange(0, 3+2*min(depth, 1)).Draw(t, "kind") {
		case 0:
			return float64(rapid.IntRange(-1000, 1000).Draw(t, "number")) / 4
		case 1:
			return rapid.Bool().Draw(t, "bool")
		case 2:
			return nil
		case 4:
			return rapid.SliceOfN(value(depth-1), 0, 3).Draw(t, "list")
		case 5:
			return rapid.MapOfN(text, value(depth-1), 0, 3).Draw(t, "object")
		}
		return text.Draw(t, "text")
	})
}

func TestJSONIsComparedByValue(t *testing.T) {
	seed.Check(t, func(t *rapid.T) {
		a, b := value(3).Draw(t, "a"), value(3).Draw(t, "b")
		compact, _ := json.Marshal(a)
		indented, _ := json.MarshalIndent(a, " ", "\t")
		other, _ := json.Marshal(b)
		r := newRules(Options{})
		key := func(text []byte) string { return r.question(post("/", jsonType, string(text)), r.names).key() }
		if key(compact) != key(indented) {
			t.Errorf("%s differs from %s", compact, indented)
		}
		if (key(compact) == key(other)) != (string(compact) == string(other)) {
			t.Errorf("%s and %s", compact, other)
		}
	})
}
