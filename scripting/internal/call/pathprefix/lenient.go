package pathprefix

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"
)

// separators end a segment. URL parsers and servers on Windows take a backslash for a slash.
const separators = `/\`

// appendLenient appends a path without the differences that some backend ignores: escapes, letter case, the kind
// and number of separators, . segments, parameters, and white space around a segment. The result begins and ends
// with a slash.
func appendLenient(to []byte, path string) []byte {
	to = append(to, '/')
	for path != "" {
		start := len(to)
		to, path = appendSegment(to, path)
		name, _, _ := bytes.Cut(to[start:], []byte(";"))
		name = bytes.TrimFunc(name, func(r rune) bool { return r <= ' ' })
		if len(name) == 0 || string(name) == "." {
			to = to[:start]
			continue
		}
		end := len(to)
		to = appendFolded(to, name) // not in place, since a character can grow
		to = append(append(to[:start], to[end:]...), '/')
	}
	return to
}

// appendSegment decodes a path up to its first separator, and returns what follows that.
func appendSegment(to []byte, path string) (_ []byte, rest string) {
	for path != "" {
		c, size := firstByte(path)
		if path = path[size:]; strings.IndexByte(separators, c) >= 0 {
			break
		}
		to = append(to, c)
	}
	return to, path
}

// appendFolded appends a text in a form that is the same for upper and lower case.
func appendFolded(to, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		to, text = utf8.AppendRune(to, unicode.ToLower(unicode.ToUpper(r))), text[size:]
	}
	return to
}

// withoutParameters removes the parameters of segments before anything is decoded, as servlet containers do.
// To them, /;a%2Fb/admin is //admin.
func withoutParameters(path string) string {
	if !strings.Contains(path, ";") {
		return path
	}
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		segments[i], _, _ = strings.Cut(segment, ";")
	}
	return strings.Join(segments, "/")
}

// withoutHost removes what a URL parser takes for a host. To `new URL(path, base)`, //host/admin is /admin.
func withoutHost(path string) string {
	rest := strings.TrimLeft(path, separators)
	if end := strings.IndexAny(rest, separators); end >= 0 && BeginsLikeAHost(path) {
		return rest[end:]
	}
	return path
}
