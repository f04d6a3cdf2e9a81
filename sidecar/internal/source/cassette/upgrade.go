package cassette

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"slices"

	"outrider/sidecar/internal/base/lazy"
	"outrider/sidecar/internal/source/cassette/redact"
)

// This file has the rules by which the entries of versions 1 and 2 still play. They are never converted,
// because the credentials that their placeholders stand for are gone. redact/upgrade.go knows those placeholders.

// isOlder reports whether an entry is one of an earlier version, a stub or an export. It is compared by the
// names of version 2, its placeholders stand for any value, and it answers every caller.
func (e *entry) isOlder() bool { return e.version < formatVersion }

// version1Question returns the recorded request as version 1 has compared it, or nil if the entry has no
// placeholder of that version. q is the request by the rules of version 2.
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

// formOf returns a request as the version of an entry compares it.
func (e *entry) formOf(l *lookup) *question {
	switch {
	case e.version1:
		return l.asVersion1()
	case e.isOlder():
		return l.asVersion2()
	}
	return l.asSent()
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

// hasOverlookedKey reports whether the recorded request q has a kind of key that was recorded without a placeholder.
func (e *entry) hasOverlookedKey(q *question) bool {
	return e.numbered && len(q.masked.Placeholders) == 0 && len(q.masked.Real()) > 0
}

// undecodedQuestion returns a request as an entry has it whose base64 was not decoded.
func (r *rules) undecodedQuestion(l *lookup) *question {
	if !l.asRecorded().masked.Overwritten {
		return l.asRecorded()
	}
	return r.question(l.request.filtered(r.vault.ReplaceOutsideBase64(r.names.Version2())), r.names.Version2())
}

// answersAnyVariant reports whether the entry answers requests of another variant if there is no better one.
// Entries without _varies do: those of older versions of the format, exports, and those whose variant does not matter.
func (e *entry) answersAnyVariant() bool { return !e.varies }

// sentBody returns the compressed copy of a body that versions 1 and 2 have stored beside its text. It returns
// false if the copy differs from plain, which has that text.
func (s *stored) sentBody(plain *Response) (sent []byte, ok bool) {
	sent, _ = base64.StdEncoding.DecodeString(string(s.Response.Content.Compressed)) // checked next
	decoded, ok := decode(valueOf(plain.Header, "Content-Encoding"), sent)
	return sent, ok && bytes.Equal(decoded, plain.Body)
}

// compressedCopy matches that member, and the comma on one of its sides.
var compressedCopy = lazy.Regexp(`,\s*"_compressed"\s*:\s*"[^"]*"|"_compressed"\s*:\s*"[^"]*"\s*,?`)

// withoutStaleCopy returns the text of an entry without a copy that no longer equals the body, and may have a
// secret that was removed by hand. It returns nil if there is none. plain is nil if the body cannot be read.
func (s *stored) withoutStaleCopy(text []byte, plain *Response) []byte {
	if s.Response.Content.Compressed == "" {
		return nil
	}
	if plain != nil {
		if _, equal := s.sentBody(plain); equal {
			return nil
		}
	}
	return compressedCopy().ReplaceAll(text, nil)
}

// StaleCopies returns an error if the file has such a copy, until the next Flush of a cassette that may record.
func (c *Cassette) StaleCopies() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.saved.stale == nil {
		return nil
	}
	return fmt.Errorf(`%s: in %s, an edited response still has its original body in "_compressed"; a run in the mode auto removes that copy; `+
		"if it has a secret and was committed, replace the secret", c.options.File, entryNumbers(c.saved.stale))
}
