package cassette

import (
	"slices"

	"outrider/sidecar/internal/source/cassette/redact"
)

// This file has the rules by which the entries of earlier releases still play. They are never converted,
// because the credentials that their placeholders stand for are gone. redact/upgrade.go knows those placeholders.

// version1Question returns the recorded request as version 1 has compared it, or nil if the entry has no
// placeholder of that version. q is the request by the present rules.
func (r *rules) version1Question(e *entry, request *Request, q *question) *question {
	if e.numbered {
		return nil
	}
	old := r.question(request, r.names.Version1())
	if _, unnamed := redact.SplitVersion1(q.text); len(unnamed) > 0 || slices.ContainsFunc(old.masked.Values, redact.IsVersion1) {
		return old
	}
	return nil
}

// version1Caller returns the caller of an entry whose placeholders have no numbers. Other values than
// placeholders are real, and are traits.
func version1Caller(keys []redact.Named) caller {
	return caller{keys: slices.DeleteFunc(keys, func(key redact.Named) bool { return !redact.IsVersion1(key.Value) })}
}

// issuedByVersion1 reports whether a request carries a placeholder that a response of version 1 has.
func (x *index) issuedByVersion1(l *lookup) bool {
	_, inTarget := redact.SplitVersion1(l.request.Target)
	return slices.ContainsFunc(inTarget, func(length int) bool { return x.issuedVersion1[length] }) ||
		slices.ContainsFunc(l.credentials.Values, func(value string) bool { return redact.IsVersion1(value) && x.issuedVersion1[len(value)] })
}

// hasVersion1Body reports whether version 1, which kept checksums, has replaced a part of the body.
func (e *entry) hasVersion1Body(r *Response) bool {
	if len(e.issuesVersion1) == 0 {
		return false
	}
	_, replaced := redact.SplitVersion1(string(r.Body))
	return len(replaced) > 0
}

// hasOverlookedKey reports whether the recorded request q has a kind of key that its release did not replace.
func (e *entry) hasOverlookedKey(q *question) bool {
	return e.numbered && len(q.masked.Placeholders) == 0 && len(q.masked.Real()) > 0
}

// undecodedQuestion returns a request as the releases that did not decode base64 have recorded it.
func (r *rules) undecodedQuestion(l *lookup) *question {
	if !l.asRecorded().masked.Overwritten {
		return l.asRecorded()
	}
	return r.question(l.request.filtered(r.vault.ReplaceOutsideBase64(r.names)), r.names)
}

// answersAnyVariant reports whether the entry answers requests of another variant if there is no better one.
// Entries without _varies do: those of earlier releases, exports, and those whose variant does not matter.
func (e *entry) answersAnyVariant() bool { return !e.varies }
