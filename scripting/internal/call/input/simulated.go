package input

import (
	"encoding/json"
	"net/http"
)

// SimulatedAnswers returns a function that answers ctx.ask for tests and explanations. A cluster gives its reply,
// which is JSON as in [Answered]. Without one, the status is 200.
func SimulatedAnswers(replies map[string]string) func(Question) string {
	return func(q Question) string {
		answer := replies[q.Cluster]
		if answer == "" {
			answer = NewAnswer(http.StatusOK, nil, nil)
		}
		if q.Method == http.MethodHead {
			return withoutBody(answer)
		}
		return answer
	}
}

func withoutBody(answer string) string {
	var head struct {
		Status  int             `json:"status"`
		Headers json.RawMessage `json:"headers,omitempty"`
	}
	if json.Unmarshal([]byte(answer), &head) != nil {
		return answer
	}
	text, _ := json.Marshal(head) // cannot fail for what was JSON
	return string(text)
}
