package compress

import (
	"bytes"
	"slices"
	"strings"
)

// tagSuffix ends the entity tag of a compressed response, whose bytes differ from the backend's. Making
// the tag weak instead would fail every If-Match (RFC 9110, 13.1.1).
const tagSuffix = "-outrider-gzip"

// Untag returns a condition, such as the value of If-Match, with the backend's own entity tags.
func Untag(condition string) string { return strings.ReplaceAll(condition, tagSuffix, "") }

// NotModified returns the head of a 304, whose fields replace those that the client has stored. So it keeps
// the suffix of the tag in ifNoneMatch, and Accept-Encoding in Vary.
func (h Head) NotModified(ifNoneMatch string) Head {
	tag, _ := h.find("etag")
	opaque := strings.TrimSuffix(strings.TrimPrefix(string(tag), "W/"), `"`)
	if strings.Contains(ifNoneMatch, opaque+tagSuffix) {
		return h.tagged().Varied()
	}
	if vary, _ := h.find("vary"); len(vary) > 0 {
		return h.Varied()
	}
	return h
}

// tagged returns the head with the suffix in its entity tag, which some backends send without quotes.
func (h Head) tagged() Head {
	tag, end := h.find("etag")
	if len(tag) == 0 {
		return h
	}
	if bytes.HasSuffix(tag, []byte(`"`)) {
		end--
	}
	return slices.Insert(h, end, []byte(tagSuffix)...)
}
