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
