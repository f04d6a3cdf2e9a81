package cases

import (
	"encoding/json"
	"net/http"

	"outrider/scripting"
)

// A jsonReply is the response of a cluster to ctx.ask, as records and the command line write it.
type jsonReply struct {
	Status  int                     `json:"status"`
	Headers map[string]headerValues `json:"headers"`
	JSON    json.RawMessage         `json:"json"`
}

// answer returns the reply as ctx.ask takes it.
func (r *jsonReply) answer() string {
	header := make(http.Header)
	for name, values := range r.Headers {
		header[name] = values
	}
	return scripting.NewAnswer(r.Status, header, r.JSON)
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
