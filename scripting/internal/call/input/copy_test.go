package input

import (
	"strings"
	"testing"
)

// named is a request whose properties have their own names as values.
type named struct{ Offline }

func (named) Method() string   { return "method" }
func (named) Path() string     { return "path" }
func (named) RawQuery() string { return "query" }
func (named) Host() string     { return "host" }
func (named) Scheme() string   { return "scheme" }
func (named) IP() string       { return "ip" }
func (named) ID() string       { return "id" }
func (named) Listener() string { return "listener" }
func (named) Peer() string     { return "peer" }
func (named) TLS() *TLS        { return &TLS{Version: "1.3"} }

func (named) AppendID(to []byte) []byte         { return append(to, "id"...) }
func (named) Header(name string) (string, bool) { return strings.ToLower(name), true }
func (named) HeaderNames() []string             { return []string{"accept"} }

func TestCopyHasEveryPropertyOfTheTable(t *testing.T) {
	c := CopyOf(named{})
	for p := range PropertyCount {
		if texts[p].of != nil && p.Read(&c, nil) != PropertyNames[p] {
			t.Errorf("req.%s is %q", PropertyNames[p], p.Read(&c, nil))
		}
	}
	if value, _ := c.Header("Accept"); value != "accept" || c.TLS().Version != "1.3" {
		t.Errorf("the copy is %+v", c)
	}
}
