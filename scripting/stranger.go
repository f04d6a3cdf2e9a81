package scripting

import (
	"slices"
	"strings"

	"outrider/scripting/internal/call/decision"
	"outrider/scripting/internal/call/input"
	"outrider/scripting/support/secret"
)

// credentials holds what one decision has read about who is calling.
type credentials struct {
	lookedForKey  bool // or for a cookie, a token or a certificate, or a subrequest has refused the client
	addressChecks int  // by req.ipIn, or by comparing req.ip

	found    bool // something that a stranger lacks
	personal bool // a valid token, a certificate or Authorization, which need no second decision
}

func (c *credentials) looked() bool { return c.lookedForKey || c.addressChecks > 0 }

// lookFor notes a look for a credential, and reports whether the script gets it.
func (rt *runtime) lookFor(isThere, isPersonal bool) bool {
	isThere = isThere && !rt.again.meaning.stranger
	c := &rt.seen.credentials
	c.lookedForKey, c.found, c.personal = true, c.found || isThere, c.personal || isThere && isPersonal
	return isThere
}

// lookAtAddress notes a check of the client's address, and returns its result.
func (rt *runtime) lookAtAddress(isInside bool) bool {
	isInside = isInside && !rt.again.meaning.stranger
	rt.seen.addressChecks++
	rt.seen.found = rt.seen.found || isInside
	return isInside
}

// StrangerIP is an address for documentation (RFC 5737). Many guards trust 127.0.0.1, which tests have.
const StrangerIP = "203.0.113.1"

// address returns req.ip. It is no credential for a script that only uses it as a key, or passes it on.
func (rt *runtime) address(ip string) string {
	if rt.script.found.ComparesIP && !rt.lookAtAddress(true) {
		return StrangerIP
	}
	return ip
}

// lookUp notes that the script reads a header, a cookie or a parameter, and reports whether it gets the value. A
// stranger has the parameters too, since they are part of the URL under which a cache keeps the response.
func (rt *runtime) lookUp(kind input.Lookup, name string, isThere bool) bool {
	switch {
	case !rt.script.options.Guard || !isThere && !rt.isRepeating() || !rt.isCredential(kind, name):
		return isThere
	case kind == input.LookupQuery:
		rt.seen.lookedForKey = true
		return isThere
	}
	return rt.lookFor(isThere, kind == input.LookupHeaders && strings.EqualFold(name, "authorization"))
}

// isCredential reports whether a name suggests that its value says who is calling.
func (rt *runtime) isCredential(kind input.Lookup, name string) bool {
	known := rt.credentialNames[kind]
	is, found := known[name]
	if !found {
		if is = suggestsKey(name); kind == input.LookupCookies {
			is = !isPreference(name)
		}
		if len(known) < maxInterned && len(name) <= longestCredentialName {
			known[name] = is
		}
	}
	return is
}

const longestCredentialName = 64 // that is remembered

func suggestsKey(name string) bool {
	folded := secret.Fold(name)
	return secret.MayHold(name) || slices.ContainsFunc([]string{"key", "user", "uid", "login", "email", "identity", "cert", "role", "groups"},
		func(ending string) bool { return strings.HasSuffix(folded, ending) })
}

// isPreference reports whether a cookie holds a setting that any visitor can choose.
func isPreference(cookie string) bool {
	name := strings.ReplaceAll(strings.ToLower(cookie), "cookie", "")
	return !suggestsKey(name) &&
		slices.ContainsFunc([]string{"lang", "locale", "consent", "theme", "currency"}, func(word string) bool { return strings.Contains(name, word) })
}

// OutboundListener gets the app's own calls, whose responses pass no cache on their way to the app.
const OutboundListener = "outbound"

// keepFromStrangers makes the response private if a stranger would not get it, for some meaning of the request.
func (rt *runtime) keepFromStrangers(d *Decision, first *verdict, others []*verdict) {
	if v := rt.repeatedView(); d.Privacy != decision.AsItIs || v == nil || v.current().Listener() == OutboundListener {
		return
	}
	d.Privacy, rt.decided = decision.Private, rt.ticket.live() // it stays so if the stranger's decision is interrupted
	if !rt.isClosedToStrangers(first) && !slices.ContainsFunc(others, rt.isClosedToStrangers) {
		d.Privacy = decision.AsItIs
	}
}

// isClosedToStrangers reports whether a verdict depends on credentials. The stranger's decision leaves no record.
func (rt *runtime) isClosedToStrangers(v *verdict) bool {
	if !v.seen.found || v.seen.personal {
		return v.seen.personal
	}
	defer func(n *Inputs) { rt.Inputs = n }(rt.Inputs)
	rt.Inputs = nil
	m := v.meaning
	m.stranger = true
	other := rt.imagine(m)
	return other.Outcome.Failed() || len(other.seen.answers) != len(v.seen.answers) || !sameSource(&other.Decision, &v.Decision)
}

// sameSource reports whether two decisions and their reactions take the response from the same place.
func sameSource(a, b *Decision) bool {
	if a.Respond != nil || b.Respond != nil {
		return a.Respond != nil && b.Respond != nil && a.Respond.Status == b.Respond.Status && a.Respond.Body == b.Respond.Body && slices.Equal(a.Respond.Header, b.Respond.Header)
	}
	return a.Cluster == b.Cluster && a.Path == b.Path && slices.Equal(editedHost(a), editedHost(b)) &&
		slices.EqualFunc(a.On, b.On, func(x, y decision.Reaction) bool {
			return x.Response == y.Response && sameSource(&x.Decision, &y.Decision)
		})
}

func editedHost(d *Decision) []string {
	if i := slices.IndexFunc(d.RequestHeaders, func(e HeaderEdit) bool { return strings.EqualFold(e.Name, "host") }); i >= 0 {
		return d.RequestHeaders[i].Values
	}
	return nil
}
