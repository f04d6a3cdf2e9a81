package proxy_test

import (
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestResponsesThatCommonClientsAcceptAreRepaired(t *testing.T) {
	t.Parallel()
	const hello = "5\r\nhello\r\n0\r\n\r\n"
	with := func(lines string) string { return "HTTP/1.1 200 OK\r\n" + lines + "\r\nhello" }
	for name, row := range map[string]struct {
		response string
		status   int
		fields   map[string]string
		reused   bool   // the upstream connection
		reason   string // in the log
	}{
		"a length and chunks":               {"HTTP/1.1 200 OK\r\nContent-Length: 7\r\nTransfer-Encoding: chunked\r\n\r\n" + hello, 200, nil, false, "Content-Length together with"},
		"a list of lengths":                 {with("Content-Length: 5, 5\r\n"), 200, nil, false, "not one decimal number"},
		"chunked twice":                     {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n" + hello, 200, nil, false, "transfer coding"},
		"identity":                          {with("Transfer-Encoding: identity\r\nContent-Length: 5\r\n"), 200, nil, false, "transfer coding"},
		"chunks in HTTP/1.0":                {"HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n" + hello, 200, nil, false, "in HTTP/1.0"},
		"padded chunk sizes":                {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0005  \r\nhello\r\n0   \r\n\r\n", 200, nil, false, "a chunk size"},
		"chunks with LF":                    {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\nhello\n0\n\n", 200, nil, false, "a chunk size"},
		"a trailer with a control":          {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\nA: \x00\r\n\r\n", 200, nil, true, "control character"},
		"LF alone":                          {"HTTP/1.1 200 OK\nX-A: b\nContent-Length: 5\n\nhello", 200, map[string]string{"X-A": "b"}, false, "LF instead of CRLF"},
		"a folded field":                    {with("X-A: b;\r\n\tc\r\nContent-Length: 5\r\n"), 200, map[string]string{"X-A": "b; c"}, true, "line folding"},
		"a blank before a colon":            {with("X-A : b\r\nContent-Length: 5\r\n"), 200, map[string]string{"X-A": "b"}, true, "field name"},
		"a control character":               {with("X-A: b\x01c\rd\r\nContent-Length: 5\r\n"), 200, map[string]string{"X-A": "b c d"}, true, "control character"},
		"invalid names":                     {with("X A: b\r\n\x01: c\r\nd\r\nX-A: e\r\nContent-Length: 5\r\n"), 200, map[string]string{"X-A": "e"}, true, "field name"},
		"status 999":                        {"HTTP/1.1 999 Request denied\r\nContent-Length: 5\r\n\r\nhello", 999, nil, true, "between 100 and 599"},
		"more blanks in the status line":    {"HTTP/1.1  200  OK\r\nContent-Length: 5\r\n\r\nhello", 200, nil, true, "status line"},
		"HTTP/2.0":                          {"HTTP/2.0 200 OK\r\nContent-Length: 5\r\n\r\nhello", 200, nil, true, "status line"},
		"a version in lower case":           {"http/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", 200, nil, true, "status line"},
		"no version":                        {"HTTP 200 OK\r\nContent-Length: 5\r\n\r\nhello", 200, nil, false, "status line"},
		"an empty line in front":            {"\r\n" + with("Content-Length: 5\r\n"), 200, nil, false, "status line"},
		"long chunk extensions":             {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5;" + strings.Repeat("a", 8<<10) + "\r\nhello\r\n0\r\n\r\n", 200, nil, true, ""},
		"text after a chunk size":           {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5 a\r\nhello\r\n0\r\n\r\n", 200, nil, false, "a chunk size"},
		"a hundred trailers":                {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n" + strings.Repeat("A: b\r\n", 100) + "\r\n", 200, nil, true, ""},
		"a thousand fields":                 {with(strings.Repeat("X-B: c\r\n", 998) + "X-A: b\r\nContent-Length: 5\r\n"), 200, map[string]string{"X-A": "b"}, true, ""},
		"a large head":                      {with("X-A: b\r\nX-B: " + strings.Repeat("c", 200<<10) + "\r\nContent-Length: 5\r\n"), 200, map[string]string{"X-A": "b"}, true, ""},
		"a large head that has to be fixed": {with("X-A: b\r\nX-B : " + strings.Repeat("c", 200<<10) + "\r\nContent-Length: 5\r\n"), 200, map[string]string{"X-A": "b"}, true, "field name"},
	} {
		t.Run(name, func(t *testing.T) {
			app := newUpstream(t, func(c *far) {
				for c.request() != nil {
					c.write(row.response)
				}
			})
			hook, log := logged()
			s := newSidecar(t, to(app), log)
			c := dialRaw(t, s.addr)
			for range 3 {
				got := c.send(get("")).response()
				if got.StatusCode != row.status || got.body != "hello" || got.Close {
					t.Fatalf("got %s %v %q", got.Status, got.Header, got.body)
				}
				for field, want := range row.fields {
					if got.Header.Get(field) != want {
						t.Errorf("%s is %q, want %q", field, got.Header.Get(field), want)
					}
				}
			}
			if want := map[bool]int{true: 1, false: 3}[row.reused]; app.accepted() != want {
				t.Errorf("%d upstream connections for 3 requests, want %d", app.accepted(), want)
			}
			reasons := map[string]int{}
			for _, e := range hook.AllEntries() {
				if reason, ok := e.Data["reason"].(string); ok && strings.Contains(e.Message, "invalid HTTP response") {
					reasons[reason]++
				}
			}
			found := row.reason == ""
			for reason, n := range reasons {
				found = found || strings.Contains(reason, row.reason)
				if n != 1 {
					t.Errorf("%d warnings: %s", n, reason)
				}
			}
			if !found || row.reason == "" && len(reasons) > 0 {
				t.Errorf("the log says %v", slices.Collect(maps.Keys(reasons)))
			}
			if got := dialRaw(t, s.addr).send("GET / HTTP/1.0\r\n\r\n").response(); got.StatusCode != row.status || got.body != "hello" {
				t.Errorf("over HTTP/1.0 got %s %q", got.Status, got.body)
			}
			got, err := newHTTP2Client(t).Do(newRequest2(t, "GET", "http://"+s.addr+"/", nil))
			if err != nil {
				t.Fatal(err)
			}
			defer got.Body.Close()
			if body, err := io.ReadAll(got.Body); got.StatusCode != row.status || string(body) != "hello" || err != nil {
				t.Errorf("over HTTP/2 got %s %q, %v", got.Status, body, err)
			}
		})
	}
}
