package input

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/decision"
	"outrider/scripting/internal/jsvalue"
	"outrider/scripting/spelling"
)

// A Question is a request that a script has sent to another cluster, see ctx.ask.
type Question struct {
	Cluster string
	Method  string
	Path    string      // with the query
	Headers [][2]string // valid for a request
}

// Equal reports whether two questions are the same request, so that one answer serves both.
func (q *Question) Equal(other *Question) bool {
	return q.Cluster == other.Cluster && q.Method == other.Method && q.Path == other.Path && slices.Equal(q.Headers, other.Headers)
}

// Answered is a question with its answer as JSON: { status, headers, json }; "" if it is not known.
type Answered struct {
	Question

	Answer string
}

// MaxQuestions limits the questions for one request.
const MaxQuestions = 2

// QuestionKeys are the options of ctx.ask.
//
//nolint:gochecknoglobals // immutable table
var QuestionKeys = []string{"method", "path", "headers"}

// NewAnswer returns an answer as JSON. Names of headers are in lower case. Repeated ones are joined, except
// for Set-Cookie, which becomes a list (RFC 9110 section 5.3). A body that is not JSON is left out.
func NewAnswer(status int, header http.Header, body []byte) string {
	answer := struct {
		Status  int             `json:"status"`
		Headers map[string]any  `json:"headers"`
		JSON    json.RawMessage `json:"json,omitempty"`
	}{Status: status, Headers: make(map[string]any)}
	for name, values := range header {
		texts := make([]string, len(values))
		for i, value := range values {
			texts[i] = headerText(value)
		}
		if name = strings.ToLower(name); name == "set-cookie" && len(texts) > 1 {
			answer.Headers[name] = texts
		} else {
			answer.Headers[name] = strings.Join(texts, ", ")
		}
	}
	if json.Valid(body) && chars.JSONDepth(string(body)) < jsvalue.MaxDepth {
		answer.JSON = body
	}
	text, err := json.Marshal(answer)
	if err != nil {
		return fmt.Sprintf(`{"status":%d,"headers":{}}`, status)
	}
	return string(text)
}

// headerText returns the value of a header in UTF-8. Any other value counts as Latin-1, which Node and Python
// send: replacement characters would give different users the same name.
func headerText(value string) string {
	if utf8.ValidString(value) {
		return value
	}
	text := make([]rune, len(value))
	for i := range text {
		text[i] = rune(value[i])
	}
	return string(text)
}

// Ask returns the answer to a question, and false if there are too many questions. It ends the call if
// there is no answer yet.
func (s *State) Ask(q Question) (answer *jsvalue.Value, ok bool) {
	switch known := s.Awaited.answerTo(&q); {
	case known != nil:
		return &known.answer, true
	case s.Awaited != nil && len(s.Awaited.answers) == MaxQuestions:
		return nil, false
	}
	panic(&wantedAnswer{q})
}

// An awaitedAnswer is the answer to a question of the script.
type awaitedAnswer struct {
	question Question
	answer   jsvalue.Value
	missing  bool // the record lacks what the script has read
}

func (a *Awaited) answerTo(q *Question) *awaitedAnswer {
	if a == nil {
		return nil
	}
	same := func(b *awaitedAnswer) bool { return b.question.Equal(q) }
	if i := slices.IndexFunc(a.answers, same); i >= 0 {
		return a.answers[i]
	}
	return nil
}

// add adds an answer. Without one, the status is 0.
func (a *Awaited) add(q Question, answer string) *awaitedAnswer {
	known := &awaitedAnswer{question: q, missing: answer == ""}
	if known.missing {
		answer = `{"status":0,"headers":{}}`
	}
	if v, err := parseJSON([]byte(answer), &known.missing); err == nil {
		known.answer = *v
	}
	a.answers = append(a.answers, known)
	return known
}

// A wantedAnswer is a question that a call has asked.
type wantedAnswer struct{ Question }

func (w *wantedAnswer) Await(to *Awaited, r Request, from Sources) *decision.Respond {
	answer, refused := "", (*decision.Respond)(nil)
	if ask := from.Ask; ask != nil {
		answer, refused = ask(r, w.Question)
	}
	if refused != nil {
		return refused
	}
	return wait(r, func() { to.add(w.Question, answer) })
}

// UnknownQuestionKey describes an option that ctx.ask does not have.
func UnknownQuestionKey(key string) string {
	if key == "body" || key == "json" {
		return "a subrequest cannot have a body; pass the data in path or headers"
	}
	return fmt.Sprintf("there is no option %q%s; expected one of %s", chars.ShortName(key), spelling.DidYouMean(key, QuestionKeys), strings.Join(QuestionKeys, ", "))
}

// AskedQuestion is a question that a call has asked. Its headers are not recorded.
type AskedQuestion struct {
	Cluster, Method, Path string
	Answer                string // what the script read of it, as JSON
	Missing               bool   // a record lacks what the script read
}

// addAnswers records what the call has read of answers.
func (n *Inputs) addAnswers(a *Awaited) {
	for _, known := range a.answers {
		q := &known.question
		n.Asked = append(n.Asked, AskedQuestion{Cluster: q.Cluster, Method: q.Method, Path: q.Path, Answer: known.answer.ReadParts(), Missing: known.missing})
	}
}
