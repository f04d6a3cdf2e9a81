package cases

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/goccy/go-yaml/ast"

	"outrider/scripting"
)

// A Row is one case of a table: a request, its conditions, and the expected decision.
type Row struct {
	At             Position // position of the row; zero if it was not read from a file
	Name           string   // default: the request line
	Spec           RequestSpec
	Down           []string                         // clusters, and backends as cluster/host:port
	Load           map[string]scripting.ClusterLoad // by cluster; others have none
	Answers        []int                            // responses of the clusters in turn: a status, or 0 for none; then 200
	BackendHeaders []Header                         // of the last response, before any edit
	Replies        map[string]string                // answers to ctx.ask by cluster, see scripting.NewAnswer; others have status 200
	Data           json.RawMessage                  // ctx.data; nil means the production data
	Env            map[string]string                // ctx.env; nil means the production environment
	Now            time.Time                        // ctx.now; zero means the current time
	Seed           uint64                           // of Math.random; 0 means 1
	Expect         Expectation

	request *Request // created from Spec when the row was read
	downAt  []ast.Node
}

// Title returns the name of the case.
func (row *Row) Title() string { return cmp.Or(row.Name, row.Spec.Line) }

// An Expectation describes the expected decision. Unset fields are not compared, except
// that a failed call never meets an expectation without Outcome.
type Expectation struct {
	Cluster         []string // any of these; "" means no cluster
	Rule            *string
	Respond         *ExpectedResponse
	RequestHeaders  []HeaderEdit // all of these; others are allowed
	ResponseHeaders []HeaderEdit
	ClientHeaders   []HeaderEdit   // of the response after all edits; others are allowed
	Path            *string        // "" means unchanged
	HashKey         *string        // "" means no key
	Fault           *string        // as text, such as "delay 2s"; "" means none
	Timeout         *time.Duration // 0 means the cluster's timeout
	Limit           *ExpectedLimit
	Mirror          ExpectedMirror
	Outcome         string
}

// texts returns the keys that are compared with the text of the effect of the same name.
func (e *Expectation) texts() []textKey[*string] {
	return []textKey[*string]{
		{"path", &e.Path, "The path that is sent instead; empty: as received."},
		{"hashKey", &e.HashKey, "The key that picks the backend; empty: none."},
		{"fault", &e.Fault, "The injected fault, as explain shows it: delay 2s; null: none."},
	}
}

// An ExpectedLimit describes the limit that the script should set. Unset fields are not compared.
type ExpectedLimit struct {
	Rate *string // such as "10/s"; "" means no limit
	Key  *string // "" means the client's address

	Next *ExpectedLimit // of a list; nil after the last
}

// An ExpectedMirror describes the copy that the script should ask for. Unset fields are not compared.
type ExpectedMirror struct {
	Cluster *string  // "" means no mirror
	Ignore  []string // exactly these paths, in any order, as fieldpath writes them
}

// An ExpectedResponse describes the response that the script should generate.
type ExpectedResponse struct {
	Status  int          // 0 means any status
	Headers []HeaderEdit // all of these; others are allowed
	Body    *string
}

// A HeaderEdit is the expected change of one header: one field for each of Values, or
// nil if it is removed or, in an [ExpectedResponse], not present.
type HeaderEdit struct {
	Name   string
	Values []string
}

// A table is a parsed test file.
type table struct {
	*text
	rows []Row
}

// readTable parses a table of cases, and collects all its errors. It does not check whether the clusters exist.
func readTable(name string, content []byte) *table {
	text, body := parseText(name, content)
	t := &table{text: text}
	if isNull(body) {
		return t
	}
	list, ok := body.(*ast.SequenceNode)
	if !ok {
		t.add(body, "a table must be a list of cases, not %s; begin each case with: - request: GET /", kindOf(body))
		return t
	}
	for _, item := range list.Values {
		if m, ok := item.(*ast.MappingNode); ok {
			t.rows = append(t.rows, t.row(m))
			continue
		}
		t.add(item, "a case must be a section, such as { request: GET /, expect: one }, not %s", kindOf(item))
	}
	return t
}

// row parses one case and creates its request.
func (t *text) row(m *ast.MappingNode) Row {
	row := Row{At: t.start(m)}
	before := len(t.errs)
	t.section("a case", m, rowKeys(&row))
	if len(t.errs) > before {
		return row
	}
	request, err := NewRequest(row.Spec)
	if err != nil {
		t.add(m, "%v", err)
	}
	row.request = request
	return row
}

// err returns the errors in file order, or nil.
func (t *text) err() error {
	if len(t.errs) == 0 {
		return nil
	}
	slices.SortStableFunc(t.errs, func(a, b TableError) int {
		return cmp.Or(cmp.Compare(a.At.Line, b.At.Line), cmp.Compare(a.At.Column, b.At.Column))
	})
	return t.errs
}
