package record

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"outrider/scripting"
	"outrider/scripting/internal/call/decision"
)

// Decision summarizes a [scripting.Decision], for comparing. [Effects] has the details.
type Decision struct {
	Outcome string `json:"outcome"` // "ok", "exception": see [scripting.Outcome]
	Cluster string `json:"cluster,omitempty"`
	Status  int    `json:"status,omitempty"` // of a response that the script generated
	Rule    string `json:"rule,omitempty"`
	Error   string `json:"error,omitempty"`
	Limit   string `json:"limit,omitempty"`
	Fault   string `json:"fault,omitempty"` // caused for a test
	Mirror  string `json:"mirror,omitempty"`
	On      string `json:"on,omitempty"` // decisions by the response: "429: two, error: respond 503"
}

// DecisionOf returns the summary of a decision.
func DecisionOf(d scripting.Decision) Decision {
	decided := Decision{Outcome: d.Outcome.String(), Cluster: d.Cluster, Rule: d.Rule, Mirror: d.MirrorCluster()}
	if d.Respond != nil {
		decided.Status = d.Respond.Status
	}
	if d.Err != nil {
		decided.Error = d.Err.Error()
	}
	if d.Fault != nil {
		decided.Fault = d.Fault.String()
	}
	for l := d.Limit; l != nil; l = l.Next {
		decided.Limit = strings.TrimPrefix(decided.Limit+"; "+l.String(), "; ")
	}
	if d.On != nil {
		decided.On = d.Reactions()
	}
	return decided
}

// Target describes the destination of the request: a cluster, or "respond 404".
func (d Decision) Target() string {
	switch {
	case d.Status != 0:
		return fmt.Sprintf("respond %d", d.Status)
	case d.Cluster != "":
		return d.Cluster
	}
	return d.Outcome
}

// An Effect is one thing that a decision sets besides its target and its rule. Records, test
// tables, explain and overrides all describe decisions by their effects.
type Effect struct {
	Key     string `json:"key"`            // as in the script: path, limit.key, on.429.path
	Name    string `json:"name,omitempty"` // of a header; each of its values is an effect
	Text    string `json:"text"`
	Removed bool   `json:"removed,omitempty"` // the header is removed
}

// Effects returns all effects of a decision.
func Effects(d scripting.Decision) []Effect {
	var all effects
	if d.Fault != nil {
		all.add("fault", d.Fault.String())
	}
	if d.Respond != nil {
		for _, h := range d.Respond.Header {
			all = append(all, Effect{Key: "respond.headers", Name: h[0], Text: h[1]})
		}
		all.add("respond.body", d.Respond.Body)
	}
	all.add("path", d.Path)
	all.addEdits("requestHeaders", d.RequestHeaders)
	all.addEdits("responseHeaders", d.ResponseHeaders)
	for i := range d.ResponseEdits {
		all.add("responseEdits", d.ResponseEdits[i].String())
	}
	if d.Privacy != decision.AsItIs {
		all.add("private", strconv.FormatBool(d.Privacy == decision.Private))
	}
	all.add("hashKey", d.HashKey)
	if d.Timeout != 0 {
		all.add("timeout", d.Timeout.String())
	}
	for l := d.Limit; l != nil; l = l.Next {
		all.addLimit(l)
	}
	if d.Mirror != nil {
		all.add("mirror", d.Mirror.Cluster)
		for _, path := range d.Mirror.Ignore {
			all.add("mirror.ignore", path)
		}
	}
	all.add("on", d.Reactions())
	for _, r := range d.On {
		prefix := "on." + r.Response.String() + "."
		all.add(prefix+"rule", r.Decision.Rule)
		for _, e := range Effects(r.Decision) {
			e.Key = prefix + e.Key
			all = append(all, e)
		}
	}
	return all
}

type effects []Effect

func (all *effects) add(key, text string) {
	if text != "" {
		*all = append(*all, Effect{Key: key, Text: text})
	}
}

func (all *effects) addEdits(key string, edits []scripting.HeaderEdit) {
	for _, edit := range edits {
		if edit.Values == nil {
			*all = append(*all, Effect{Key: key, Name: edit.Name, Removed: true})
		}
		for _, value := range edit.Values {
			*all = append(*all, Effect{Key: key, Name: edit.Name, Text: value})
		}
	}
}

func (all *effects) addLimit(l *scripting.Limit) {
	all.add("limit", l.String())
	all.add("limit.key", l.Key)
	if r := l.Refusal; r != nil {
		all.add("limit.respond", fmt.Sprintf("%d beyond %s", r.Status, l.Rate))
		all.addEdits("limit.respond.headers", r.Headers)
		if r.Body != nil {
			*all = append(*all, Effect{Key: "limit.respond.body", Text: *r.Body})
		}
	}
}

// What returns the key with the name of the header, if any: "requestHeaders.X-User".
func (e Effect) What() string { return strings.TrimSuffix(e.Key+"."+e.Name, ".") }

// replaceTexts replaces each text of a decision that a script can choose freely, and reports
// whether any has changed. name is that of a header, or empty. What d refers to is shared with the
// proxy, so it is copied before a change.
func replaceTexts(d *scripting.Decision, replace func(name, text string) string) (changed bool) {
	set := func(name string, text *string) bool {
		old := *text
		if old != "" {
			*text = replace(name, old)
		}
		changed = changed || *text != old
		return *text != old
	}
	set("", &d.Rule)
	set("", &d.Path)
	set("", &d.HashKey)
	if d.Err != nil {
		if text := d.Err.Error(); set("", &text) {
			d.Err = errors.New(text)
		}
	}
	if d.Respond != nil {
		respond := *d.Respond
		header := replaceEach(&respond.Header, func(h [2]string) ([2]string, bool) { ok := set(h[0], &h[1]); return h, ok })
		if set("", &respond.Body) || header {
			d.Respond = new(respond)
		}
	}
	edit := func(e scripting.HeaderEdit) (scripting.HeaderEdit, bool) {
		ok := replaceEach(&e.Values, func(value string) (string, bool) { ok := set(e.Name, &value); return value, ok })
		return e, ok
	}
	d.Limit = replaceInLimits(d.Limit, func(text string) string { set("", &text); return text }, edit)
	replaceEach(&d.RequestHeaders, edit)
	replaceEach(&d.ResponseHeaders, edit)
	replaceEach((*[]decision.ResponseEdit)(&d.ResponseEdits), func(e decision.ResponseEdit) (decision.ResponseEdit, bool) {
		header, inValues := edit(scripting.HeaderEdit{Name: e.Name, Values: e.Values})
		inTypes := replaceEach(&e.ContentTypes, func(prefix string) (string, bool) { ok := set("", &prefix); return prefix, ok })
		inFrom := set("", &e.From)
		e.Values = header.Values
		return e, inValues || inTypes || inFrom
	})
	var next scripting.Decision // inside the loop, it would be allocated
	for i := range d.On {
		if next = d.On[i].Decision; replaceTexts(&next, replace) {
			d.On, changed = slices.Clone(d.On), true
			d.On[i].Decision = next
		}
	}
	return changed
}

// replaceInLimits returns l, or a copy of it and the limits after it if text or edit may have changed one.
func replaceInLimits(l *scripting.Limit, text func(string) string, edit func(scripting.HeaderEdit) (scripting.HeaderEdit, bool)) *scripting.Limit {
	if l == nil {
		return nil
	}
	limit := *l
	limit.Key = text(l.Key)
	if l.Refusal != nil {
		refusal := *l.Refusal
		if refusal.Body != nil {
			refusal.Body = new(text(*refusal.Body))
		}
		replaceEach(&refusal.Headers, edit)
		limit.Refusal = &refusal
	}
	if limit.Next = replaceInLimits(l.Next, text, edit); limit == *l {
		return l
	}
	return new(limit)
}

// replaceEach replaces a list by a changed copy if replace changes an item, and reports that.
func replaceEach[T any](list *[]T, replace func(T) (T, bool)) (changed bool) {
	for i := range *list {
		if item, ok := replace((*list)[i]); ok {
			if !changed {
				*list, changed = slices.Clone(*list), true
			}
			(*list)[i] = item
		}
	}
	return changed
}
