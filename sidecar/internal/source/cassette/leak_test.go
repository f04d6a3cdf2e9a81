package cassette

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestSecretsThatAFileHasAreNamedWithoutTheirValues(t *testing.T) {
	t.Parallel()
	const (
		key, listed = "MadeUp7MadeUp7MadeUp7MadeUp7MadeUp7", `MadeUp8"MadeUp8MadeUp8`
		older       = `"_outrider": 2, "startedDateTime": "2025-01-01T00:00:00.000Z"`
		stub, plain = `"time": 0`, `"url": "/"`
		inHeader    = "the key in the request header X-Shop-Key"
		inPath      = "the token in the path of a bot or webhook"
	)
	header := func(name, value string) string {
		return fmt.Sprintf(`"headers": [{"name": %q, "value": %q}]`, name, value)
	}
	sending := func(name, value string) string { return plain + ", " + header(name, value) }
	body := func(text string) string { return fmt.Sprintf(`"content": {"text": %q}`, text) }
	encoded := fmt.Sprintf(`"content": {"encoding": "base64", "text": %q}`, base64.StdEncoding.EncodeToString([]byte("\xff"+listed)))
	bot := `"url": "/bot123456:` + key + `/send"`
	for name, row := range map[string]struct{ kind, request, response, redact, want string }{
		"a variable in JSON":         {older, plain, body(fmt.Sprintf(`{"echo": %q}`, listed)), "", "the value of LONG"},
		"a variable in base64":       {older, plain, encoded, "", "the value of LONG"},
		"a variable in a stub":       {stub, sending("X-Shop", listed), body(""), "", ""},
		"a variable in another copy": {older, plain + fmt.Sprintf(`, "queryString": [{"value": %q}]`, listed), body(""), "", "the value of LONG"},
		"a short dummy":              {older, plain, body("a dummy-key"), "", ""},
		"a key":                      {older, sending("X-Shop-Key", key), body(""), "", inHeader},
		"an exempt key":              {older, sending("X-Shop-Key", key), body(""), "!X-Shop-Key", ""},
		"a key that Vary names":      {older, sending("X-Shop-Key", key), header("Vary", "X-Shop-Key"), "", ""},
		"a placeholder":              {older, sending("X-Shop-Key", "REDACTED00000001xxx"), body(""), "", ""},
		"an id":                      {older, sending("X-Shop-Key", "north-east-branch-2"), body(""), "", ""},
		"a harmless header":          {older, sending("Idempotency-Key", key), body(""), "", ""},
		"a bot":                      {older, bot, body(""), "", inPath},
		"a webhook in a response":    {older, plain, body("https://a.example/services/T00000000/B00000000/" + key), "", inPath},
		"an exempt bot":              {older, bot, body(""), "!token", ""},
		"a bot in a stub":            {stub, bot, body(""), "", ""},
		"a token that is struck out": {older, `"url": "/bot123456:` + strings.Repeat("X", 35) + `"`, body(""), "", ""},
	} {
		file := write(t, t.TempDir(), "a.har", fmt.Sprintf(`{"log": {"entries": [{}, {%s, "request": {"method": "GET", %s}, "response": {"status": 200, %s}}]}}`,
			row.kind, row.request, row.response))
		leaks := open(t, Options{File: file, Mode: Play, Redact: strings.Fields(row.redact), Variables: map[string]string{"LONG": listed, "SHORT": "dummy-key"}}).Leaks()
		got := fmt.Sprint(errors.Join(leaks...))
		if row.want == "" && leaks != nil || row.want != "" && (len(leaks) != 1 || !strings.Contains(got, "a.har: "+row.want+" is readable in entry 2;")) {
			t.Errorf("%s: %s", name, got)
		}
		if strings.Contains(got, "MadeUp") {
			t.Errorf("%s: the message has the secret: %s", name, got)
		}
	}
}

func TestTheHeadersOfAnExportAreNotJudged(t *testing.T) {
	t.Parallel()
	file := write(t, t.TempDir(), "a.har", `{"log": {"creator": {"name": "WebInspector"}, "entries": [{"startedDateTime": "2025-01-01T00:00:00.000Z",
		"request": {"method": "GET", "url": "/", "headers": [{"name": "X-Site-Key", "value": "MadeUp7MadeUp7MadeUp7MadeUp7MadeUp7"}]}, "response": {"status": 200}}]}}`)
	if leaks := open(t, Options{File: file, Mode: Play}).Leaks(); leaks != nil {
		t.Error(leaks)
	}
}

func TestALongListOfEntriesIsCut(t *testing.T) {
	t.Parallel()
	if got := entryNumbers([]int{2, 5}); got != "entries 2, 5" {
		t.Error(got)
	}
	if got := entryNumbers(make([]int, 23)); !strings.HasSuffix(got, "0, 0 and 3 more") {
		t.Error(got)
	}
}
