package cassette

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"outrider/sidecar/internal/source/cassette/redact"
)

// otherCaller says how the caller of a request differs from that of an entry, and what to do; "" if they may be
// the same. The caller of this method holds mu.
func (c *Cassette) otherCaller(e *entry, l *lookup) string {
	for _, check := range []func(*entry, *lookup) (string, string){otherFields, c.otherVariable, c.rules.otherLogin, c.otherKey} {
		if how, name := check(e, l); how != "" {
			return fmt.Sprintf("it was recorded %s; record this request too, or write ignore: [%s] if all callers may share a recording",
				how, printable(cmp.Or(name, "NAME")))
		}
	}
	return ""
}

// Each check below returns the difference, and the name of the credential that has it.

func otherFields(e *entry, l *lookup) (how, name string) {
	// Cookies come and go, and dummy keys for AWS have no session token.
	optional, sent := []string{"Cookie", "Referer", "X-Amz-Security-Token"}, l.caller().fields
	for _, name := range slices.Concat(e.fields, sent) {
		switch {
		case slices.Contains(optional, name):
		case !slices.Contains(sent, name):
			return "with " + printable(name) + ", which this request lacks, though a dummy would do", name
		case !slices.Contains(e.fields, name):
			return "without " + printable(name), name
		}
	}
	return "", ""
}

func (c *Cassette) otherVariable(e *entry, l *lookup) (how, name string) {
	if len(e.credentials) == 0 { // all are ignored
		return "", ""
	}
	if len(e.keys) > 0 {
		name = e.keys[len(e.keys)-1].Name
	}
	if variable := c.rules.missingVariable(e, l); variable != "" {
		return "with the value of " + printable(variable) + ", which this request does not carry", name
	}
	for _, variable := range l.caller().variables {
		// In CI, a key that is not listed may have the same dummy as one that is.
		if len(e.variables) == 0 && name != "" && (c.options.Mode == Auto || c.index.variables[variable]) {
			return "without the value of " + printable(variable), name
		}
	}
	return "", ""
}

func (r *rules) otherLogin(e *entry, l *lookup) (how, name string) {
	usersOf := func(numbers ...int) (users []string) {
		for _, number := range numbers {
			if user := r.secrets.logins.user(number, e.hasKey(isKeyField)); user != "" {
				users = append(users, user)
			}
		}
		return users
	}
	recorded, sent := r.loginOf(e), usersOf(l.login()...)
	if len(sent) > 0 && len(usersOf(recorded...)) == 0 && !e.logsIn() {
		if at := slices.IndexFunc(l.caller().keys, func(key redact.Named) bool { return r.vault.IsIssued(key.Value) }); at >= 0 {
			return "without a login", l.caller().keys[at].Name
		}
	}
	for _, number := range recorded {
		if user := usersOf(number); shared(user, sent) == len(user) {
			continue
		}
		at := slices.IndexFunc(e.keys, func(key redact.Named) bool { return slices.Contains(redact.Placeholders(key.Value), number) })
		switch {
		case at >= 0 && !r.knowsByItself(e, e.keys[at], l):
			return "after a login that this request does not have", e.keys[at].Name
		case slices.Contains(e.carries, number) && len(r.vault.Issued(l.asRecorded().masked.Placeholders)) > 0:
			return "with a token from another response", ""
		}
	}
	return "", ""
}

// knowsByItself reports whether a request may have the real value of a key that a response has issued, such as
// a password, a permanent API key or a token from the app's cache.
func (r *rules) knowsByItself(e *entry, recorded redact.Named, l *lookup) bool {
	return slices.ContainsFunc(r.fixed(l.caller().keys), func(key redact.Named) bool {
		return key.Name == recorded.Name && (isPassword(key.Name) || e.started.IsZero() && redact.MayBecome(key.Value, redact.Sizes(recorded.Value)) ||
			slices.ContainsFunc(e.variables, func(name string) bool { return r.variables[name] == key.Value }))
	})
}

func (c *Cassette) otherKey(e *entry, l *lookup) (how, name string) {
	for _, key := range c.otherKeys(e, l) {
		// A placeholder of digits cannot be told from a key. A cookie may be random, which only a recording can afford.
		if strings.Trim(key.Value, "0123456789") != "" && (key.Name != "Cookie" || c.progress.hasRecorded(e)) {
			return "for one key, and has answered another value of " + printable(key.Name) + " earlier in this run, so one caller must send one value, also as a dummy", key.Name
		}
	}
	return "", ""
}

// otherKeys returns the keys in which a request differs from the first that an entry has answered in this run.
func (c *Cassette) otherKeys(e *entry, l *lookup) []redact.Named {
	first, now := c.progress.callers[e.digest], l.caller()
	return slices.Concat(c.rules.differentKeys(first.keys, now.keys), c.rules.differentKeys(first.signers, now.signers))
}

// differentKeys returns the keys of b that a has with other values. It leaves out the names under which a response
// has issued a value, and a JWT that its client has only signed again.
func (r *rules) differentKeys(a, b []redact.Named) (different []redact.Named) {
	for _, key := range b {
		others := slices.DeleteFunc(slices.Clone(a), func(other redact.Named) bool { return other.Name != key.Name })
		if len(others) == 0 || slices.Contains(others, key) {
			continue
		}
		claims := redact.StableClaims(key.Value)
		if !slices.ContainsFunc(slices.Concat(others, b), func(other redact.Named) bool { return other.Name == key.Name && r.vault.IsIssued(other.Value) }) &&
			!slices.ContainsFunc(others, func(other redact.Named) bool { return claims != "" && redact.StableClaims(other.Value) == claims }) {
			different = append(different, key)
		}
	}
	return different
}
