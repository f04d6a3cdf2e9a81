package admin

import (
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"sync/atomic"
)

// maxCopies limits the recorded requests that all assertions together copy. Each takes up to about 1 KiB.
const maxCopies = 4096

const notKept = "older requests are no longer kept; script.record sets how many are"

// matches counts the finished requests that match an assertion. It copies the first ones, as long as there
// is room, so that the response has them even if the record forgets them meanwhile.
type matches struct {
	count  int
	copied []TappedRequest
	skip   uint64        // serial number before the first match that was not copied
	copies *atomic.Int64 // of all assertions
}

func (m *matches) add(r *TappedRequest) {
	if m.count++; m.count > len(m.copied)+1 {
		return
	}
	if m.copies.Add(1) > maxCopies {
		m.copies.Add(-1)
		m.skip = r.Serial - 1
		return
	}
	m.copied = append(m.copied, *r)
}

func (m *matches) release() { m.copies.Add(-int64(len(m.copied))) }

// listedStatus is a RequestsStatus whose requests are read while it is encoded.
type listedStatus struct {
	Requests listing `json:"requests"`

	*RequestsStatus // after Requests, which may set Incomplete
}

// listing encodes the requests that match an assertion. It reads those that were not copied from the record again.
type listing struct {
	found  *tally
	record Recorder
	status *RequestsStatus
}

// MarshalJSONTo implements jsonv2.MarshalerTo.
func (l listing) MarshalJSONTo(to *jsontext.Encoder) error {
	if err := to.WriteToken(jsontext.BeginArray); err != nil {
		return err
	}
	listed := 0
	for r := range l.all {
		if err := jsonv2.MarshalEncode(to, r); err != nil {
			return err
		}
		listed++
	}
	if listed < l.found.found() && l.status.Incomplete == "" {
		l.status.Incomplete = notKept
	}
	return to.WriteToken(jsontext.EndArray)
}

func (l listing) all(yield func(*TappedRequest) bool) {
	each := func(list []TappedRequest) bool {
		for i := range list {
			if !yield(&list[i]) {
				return false
			}
		}
		return true
	}
	_ = each(l.found.matches.copied) && l.uncopied(yield) && each(l.found.connections)
}

// uncopied yields the matches that were not copied, and reports false if yield does.
func (l listing) uncopied(yield func(*TappedRequest) bool) bool {
	t := l.found
	if t.matches.count == len(t.matches.copied) {
		return true
	}
	e, err := evidenceOf(l.record, t.matches.skip)
	if err != nil { // a reload has turned recording off
		return true
	}
	for r := range e.Finished {
		if r.Serial > t.last {
			break
		}
		if t.covers(&r, true) && t.want.compare(&r, true).isMatch() && !yield(&r.TappedRequest) {
			return false
		}
	}
	return true
}
