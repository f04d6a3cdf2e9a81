package cases

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"outrider/scripting"
)

const (
	// unknownPath stands for the paths that the script has no rule for.
	unknownPath = "/no-such-page"
	// MaxVisited limits the prefixes that a stranger visits, since script.data may hold thousands.
	MaxVisited = 50
)

// A Stranger sends requests without credentials to a script. It uses HTTPS, because many scripts redirect other
// requests before they check anything, and each subrequest gets 401.
type Stranger struct {
	Trial    *scripting.Trial
	Listener string
}

// A Visit is what a script has done for one request of a stranger.
type Visit struct {
	scripting.Observation

	At    scripting.Prefix
	Asked bool // the script has sent a subrequest
}

// Visit requests one path.
func (s Stranger) Visit(at scripting.Prefix) (Visit, error) {
	request, err := NewRequest(RequestSpec{Line: "GET https://localhost" + EscapePath(at.Path), IP: scripting.StrangerIP, Listener: s.Listener})
	if err != nil {
		return Visit{}, err
	}
	asked := false
	// As a record, the request does not reach the verifier of tokens, which would count it.
	o := s.Trial.Observe(request, scripting.CallOptions{Recorded: true, Answer: func(scripting.Question) string {
		asked = true
		return scripting.NewAnswer(http.StatusUnauthorized, nil, nil)
	}})
	return Visit{Observation: o, At: at, Asked: asked}, nil
}

// VisitAll requests /, an unknown path, each prefix that the script passes to req.pathIn in any of these calls, and
// each text that its code compares with the path. It reports whether there are more than [MaxVisited].
func (s Stranger) VisitAll() (visits []Visit, incomplete bool, err error) {
	paths := []scripting.Prefix{{Path: "/"}, {Path: unknownPath}}
	limit := len(paths) + MaxVisited
	for i := 0; i < len(paths); i++ { // the list grows
		v, err := s.Visit(paths[i])
		if err != nil {
			return visits, false, err
		}
		found := v.Prefixes
		if i == len(paths)-1 { // these come last, so that a table of redirects leaves room for the prefixes
			found = append(found, slices.DeleteFunc(v.Compared, cannotBeAPath)...)
		}
		for _, prefix := range found {
			switch {
			case slices.ContainsFunc(paths, func(known scripting.Prefix) bool { return known.Path == prefix.Path }):
			case len(paths) < limit:
				paths = append(paths, prefix)
			default:
				incomplete = true
			}
		}
		v.Prefixes, v.Compared = nil, nil // there may be thousands for each visit
		visits = append(visits, v)
	}
	return visits, incomplete, nil
}

func cannotBeAPath(text scripting.Prefix) bool { return strings.ContainsAny(text.Path, "?#") }

// IsRefused reports whether the stranger gets an error, or a temporary redirect to another page, such as a login.
func (v *Visit) IsRefused() bool {
	r := v.Decision.Respond
	if r == nil {
		return v.Decision.Outcome == scripting.Exception
	}
	isTemporary := r.Status == http.StatusFound || r.Status == http.StatusSeeOther || r.Status == http.StatusTemporaryRedirect
	return r.Status >= http.StatusBadRequest || isTemporary && !r.RedirectsTo(EscapePath(v.At.Path))
}

// EscapePath returns a prefix as a client would send it. Escapes that it already has stay as they are.
func EscapePath(prefix string) string {
	var path strings.Builder
	for i, c := range []byte(prefix) {
		_, err := url.PathUnescape(prefix[i:min(i+len("%00"), len(prefix))])
		if c <= ' ' || c > '~' || c == '%' && err != nil {
			fmt.Fprintf(&path, "%%%02X", c)
		} else {
			path.WriteByte(c)
		}
	}
	return path.String()
}
