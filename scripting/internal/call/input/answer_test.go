package input

import (
	"net/http"
	"testing"
)

func TestAnAnswerGivesAScriptItsBodyAsTextAndIfPossibleAsJSON(t *testing.T) {
	const head = `{"status":200,"headers":{}`
	received := func(body string) string { return NewAnswerWithBody(http.StatusOK, nil, []byte(body)) }
	for _, row := range []struct{ answer, json, text string }{
		{received(` {"user":"ann"}`), `,"json": {"user":"ann"}`, ` {"user":"ann"}`},
		{received(`{"user":`), "", `{"user":`},
		{received("<html>"), "", "<html>"},
		{received(""), "", ""},
		{head + `,"json":[1]}`, `,"json":[1]`, "[1]"},
		{head + `,"text":"[2]"}`, `,"json":[2]`, "[2]"},
		{head + `,"text":"two"}`, "", "two"},
		{head + `,"json":[1],"text":"[2]"}`, `,"json":[1]`, "[2]"},
	} {
		if document, text := splitAnswer(row.answer); string(document) != head+row.json+"}" || text != row.text {
			t.Errorf("%q gives %s and the text %q", row.answer, document, text)
		}
	}
}

func TestAnAnswerJoinsRepeatedHeadersExceptCookiesAndReadsLatin1(t *testing.T) {
	for want, header := range map[string]http.Header{
		`"vary":"a, b"`:              {"Vary": {"a", "b"}},
		`"set-cookie":"a=1"`:         {"Set-Cookie": {"a=1"}},
		`"set-cookie":["a=1","b=2"]`: {"Set-Cookie": {"a=1", "b=2"}},
		`"x-utf8":"Zoë"`:             {"X-Utf8": {"Zoë"}},
		`"x-latin1":"Zoë"`:           {"X-Latin1": {"Zo\xeb"}},
	} {
		if got := NewAnswer(http.StatusOK, header, nil); got != `{"status":200,"headers":{`+want+"}}" {
			t.Errorf("got %s, want the header %s", got, want)
		}
	}
}

func TestAnAnswerLeavesOutABodyThatIsNotJSON(t *testing.T) {
	for body, want := range map[string]string{"[1]": `,"json":[1]}`, "<html>": "}"} {
		if got := NewAnswer(http.StatusOK, http.Header{"A": {"b"}}, []byte(body)); got != `{"status":200,"headers":{"a":"b"}`+want {
			t.Errorf("%s gives %s", body, got)
		}
	}
}
