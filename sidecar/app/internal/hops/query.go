// Package hops follows a request through the sidecars of all services. Each sidecar reports what
// its own record has (report.go), the one that was asked collects these reports (search.go), and
// arranges them by cause (tree.go). No step compares the clocks of two sidecars.
package hops

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
)

// Path is the request for a [Report] on a control connection.
const Path = "/hops"

const (
	maxKeys    = 32  // of a query
	maxKeySize = 128 // bytes, as for X-Request-Id
)

// A Query holds request ids and trace ids. It selects the requests that have any of them.
type Query []string

// traceParent matches the header of W3C Trace Context; its group is the trace id.
var traceParent = regexp.MustCompile(`^[0-9a-f]{2}-([0-9a-f]{32})-[0-9a-f]{16}-[0-9a-f]{2}`)

// newQuery returns the query for a request id, a trace id or a traceparent.
func newQuery(id string) Query {
	var q Query
	q.add(id)
	if parts := traceParent.FindStringSubmatch(id); parts != nil {
		q.add(parts[1])
	}
	return q
}

// ParseQuery reads the parameters of a request for [Path].
func ParseQuery(query string) (Query, error) {
	parameters, err := url.ParseQuery(query)
	q := Query(parameters["id"])
	if err != nil || len(q) == 0 || len(q) > maxKeys || slices.ContainsFunc(q, func(key string) bool { return !isKey(key) }) {
		return nil, fmt.Errorf("want 1 to %d parameters id, of 1 to %d bytes each", maxKeys, maxKeySize)
	}
	return q, nil
}

func isKey(key string) bool { return key != "" && len(key) <= maxKeySize }

// add adds a key, unless no request can have it or the query is full.
func (q *Query) add(key string) {
	if isKey(key) && len(*q) < maxKeys && !slices.Contains(*q, key) {
		*q = append(*q, key)
	}
}

func (q Query) encode() string { return url.Values{"id": q}.Encode() }

func (q Query) selects(id, trace []byte) bool {
	for _, key := range q {
		if key == string(id) || key == string(trace) {
			return true
		}
	}
	return false
}
