// Package pathprefix tests whether a path is at or below a prefix, for req.pathIn.
//
// Backends disagree on what a path means: Express serves /ADMIN as /admin, and Flask does not. For such a
// path, false would let a client past a rule that protects the prefix, and true past one that exempts it.
// So there is a third result, [Ambiguous]. For scripts that compare the path themselves, there is [OtherReadings].
package pathprefix

import (
	"bytes"
	"strings"

	"outrider/scripting/internal/engine/chars"
)

// A Result says where a path is in relation to a prefix. Of several prefixes, the greatest result counts.
type Result uint8

// The results of [Path.Match].
const (
	Outside   Result = iota
	Traversal        // the path has a .. segment, so it can lead anywhere
	Ambiguous        // some backends read the path as one within the prefix, and others do not
	Inside
)

// A Path is the path of a request, prepared for matching. It reuses its buffers, and so is not safe for
// concurrent use.
type Path struct {
	sent      string
	readings  [3][]byte // see Reset; those that do not apply are empty
	traversal bool
	prefix    []byte // the lenient reading of the current prefix
}

// Reset prepares p for a path as the client has sent it.
func (p *Path) Reset(sent string) {
	p.sent = sent
	for i, variant := range [...]string{sent, withoutParameters(sent), withoutHost(sent)} {
		p.readings[i] = p.readings[i][:0]
		if i == 0 || variant != sent {
			p.readings[i] = appendLenient(p.readings[i], variant)
		}
	}
	p.traversal = hasTraversal(p.readings[0])
}

// Match compares the path with a prefix that [Each] has accepted.
func (p *Path) Match(prefix string) Result {
	if !p.traversal && isWithin(p.sent, strings.TrimSuffix(prefix, "/")) {
		return Inside
	}
	p.prefix = appendLenient(p.prefix[:0], prefix)
	for _, reading := range p.readings {
		if p.mayBeWithin(reading) {
			return Ambiguous
		}
	}
	if p.traversal {
		return Traversal
	}
	return Outside
}

// isWithin reports whether a path begins with the segments of a prefix, in the same spelling.
func isWithin(path, prefix string) bool {
	if prefix == "" { // the root, which includes the * of OPTIONS
		return true
	}
	for path != "" && prefix != "" {
		got, gotSize := firstByte(path)
		want, wantSize := firstByte(prefix)
		if got != want || gotSize != wantSize && !isSentEscaped(want) {
			return false
		}
		path, prefix = path[gotSize:], prefix[wantSize:]
	}
	return prefix == "" && (path == "" || path[0] == '/')
}

// firstByte decodes the first byte of a path, and returns the length of its spelling.
func firstByte(path string) (c byte, size int) {
	if c, ok := chars.EscapeAt(path, 0); ok {
		return c, len("%00")
	}
	return path[0], 1
}

// isSentEscaped reports whether a byte is not valid in a path, so that its escape is its ordinary spelling.
func isSentEscaped(c byte) bool {
	return c <= ' ' || c > '~' || strings.IndexByte("\"%<>[]^`{|}", c) >= 0
}

// mayBeWithin reports whether a lenient reading of the path can lead to the current prefix. The last segment
// of the prefix may have a suffix there, as in /admin.json.
func (p *Path) mayBeWithin(reading []byte) bool {
	if p.traversal {
		return bytes.Contains(reading, p.prefix)
	}
	rest, ok := bytes.CutPrefix(reading, p.prefix[:len(p.prefix)-1])
	return ok && len(rest) > 0 && (rest[0] == '/' || rest[0] == '.')
}
