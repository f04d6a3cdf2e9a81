package input

import (
	"net/http"
	"strings"
	"testing"
)

func TestAScriptGetsAnAnswerAndItsTextWithoutAByteOrderMark(t *testing.T) {
	s, q := &State{Awaited: new(Awaited)}, Question{Cluster: "auth"}
	s.Awaited.add(q, NewAnswerWithBody(http.StatusOK, nil, []byte("\uFEFFZoë")))
	answer, err := s.Ask(q, false)
	if err != nil || answer.Value.IsNothing() || answer.Text() != "Zoë" {
		t.Errorf("got %+v, %v", answer, err)
	}
}

func TestTheLimitOfQuestionsMentionsAChangingBodyOnlyIfThereIsOne(t *testing.T) {
	s := &State{Awaited: new(Awaited)}
	s.Awaited.add(Question{Body: "1"}, "")
	s.Awaited.add(Question{Body: "2"}, "")
	for body, mentions := range map[string]bool{"": false, "3": true} {
		if _, err := s.Ask(Question{Body: body}, false); err == nil || strings.Contains(err.Error(), "a body that changes") != mentions {
			t.Errorf("with the body %q: %v", body, err)
		}
	}
}

func TestAnUnknownOptionOfAQuestionGetsItsOwnAdvice(t *testing.T) {
	for key, want := range map[string]string{"json": "write body: JSON.stringify", "header": "expected one of method, path, headers, body"} {
		if got := UnknownQuestionKey(key); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", key, got, want)
		}
	}
}
