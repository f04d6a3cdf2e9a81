package cases

import (
	"encoding/json"
	"net/http"
	"strings"

	"outrider/scripting"
)

// A jsonReply is the response of a cluster to ctx.ask, as records and the command line write it.
type jsonReply struct {
	Status  int                     `json:"status"`
	Headers map[string]headerValues `json:"headers"`
	JSON    json.RawMessage         `json:"json"`
	Text    *string                 `json:"text"`
}

// answer returns the reply as ctx.ask takes it.
func (r *jsonReply) answer() string {
	header := make(http.Header)
	for name, values := range r.Headers {
		header[name] = values
	}
	return withText(scripting.NewAnswer(r.Status, header, r.JSON), r.Text)
}

// withText adds the key text to an answer, unless text is nil. The answer remains JSON, so a table can hold it.
func withText(answer string, text *string) string {
	if text == nil {
		return answer
	}
	quoted, _ := json.Marshal(*text) // cannot fail for a string
	return strings.TrimSuffix(answer, "}") + `,"text":` + string(quoted) + "}"
}

// headerValues are written as a string, or as a list of them.
type headerValues []string

func (v *headerValues) UnmarshalJSON(text []byte) error {
	var one string
	if json.Unmarshal(text, &one) == nil {
		*v = headerValues{one}
		return nil
	}
	return json.Unmarshal(text, (*[]string)(v))
}
