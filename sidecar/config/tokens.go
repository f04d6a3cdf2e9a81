package config

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"outrider/scripting/spelling"
)

// Token says which bearer tokens are valid for req.token(Name).
type Token struct {
	Name     string
	Issuer   string
	Audience []string // a token is for at least one of these; empty: any audience
	Keys     string   // the issuer's JSON Web Key Set: a URL, or a path
}

// KeysAreRemote reports whether the keys come from a URL.
func (t *Token) KeysAreRemote() bool { return isWebURL(t.Keys) }

func isWebURL(keys string) bool {
	return strings.HasPrefix(keys, "https://") || strings.HasPrefix(keys, "http://")
}

func tokenKeys(t *Token) section {
	return section{example: "; write { issuer, audience, keys }", keys: []key{
		{name: "issuer", value: text(&t.Issuer, "text", "text such as https://id.example.com", "", checkNotEmpty),
			doc: "The exact value of the `iss` claim in valid tokens. Required."},
		{name: "audience", value: texts(&t.Audience, "a name such as https://api.example.com"),
			doc: "The accepted audiences: a token's `aud` claim must contain one of them. Required; [] accepts any audience, for issuers that set none."},
		{name: "keys", value: text(&t.Keys, "URL or path", "a URL, or a path such as keys.json", "", checkKeys),
			doc: "The public keys of the issuer (JSON Web Key Set): the URL that it publishes as `jwks_uri`, or a file. They are refreshed every 5 minutes (a file every 10 s), and when a token names an unknown key. Required."},
	}}
}

func checkKeys(keys string) error {
	if keys == "" {
		return checkNotEmpty(keys)
	}
	if scheme, _, found := strings.Cut(keys, "://"); found && !isWebURL(keys) {
		return fmt.Errorf("%q is neither https nor http; write a URL such as https://id.example.com/jwks.json, or a path", scheme)
	}
	if at, err := url.Parse(keys); isWebURL(keys) && (err != nil || at.Host == "") {
		return fmt.Errorf("%q is not a URL; write one such as https://id.example.com/jwks.json", keys)
	}
	return nil
}

const tokenPattern = "^[A-Za-z][A-Za-z0-9_-]{0,63}$"

var tokenName = regexp.MustCompile(tokenPattern)

// tokens reads a mapping of names to tokens.
type tokens struct{ into *[]Token }

func (t tokens) read(r *reader, path string, n *node) {
	*t.into = nil
	switch n.kind {
	case kindBroken, kindNull, kindMapping:
	default:
		r.faults.add(n.at, path, "expected a section with a name for each kind of token, not %s", n.kind)
	}
	for _, e := range n.entries {
		at := join(path, e.key)
		r.written[at] = e.at
		if !tokenName.MatchString(e.key) {
			r.faults.add(e.at, at, "%q is not a valid token name; write one such as user, with letters, digits, - and _", e.key)
		}
		one := Token{Name: e.key}
		tokenKeys(&one).read(r, at, e.value)
		*t.into = append(*t.into, one)
	}
}

func (t tokens) schema() schema {
	return schema{
		"type":                 []string{"object", "null"},
		"propertyNames":        schema{"pattern": tokenPattern},
		"additionalProperties": tokenKeys(new(Token)).schema(),
	}
}

func (t tokens) describe() string { return "section of tokens" }

// child returns the configured token that the segment stands for, or a new one.
func (t tokens) child(segment string, written *node) (key, bool) {
	name := segment
	for _, known := range keysOf(written) {
		if spelling.Fold(known) == segment {
			name = known
		}
	}
	return key{name: name, value: tokenKeys(new(Token))}, segment != ""
}

func (t tokens) names(written *node) []string { return keysOf(written) }

// tokens checks the combination of keys, and the files.
func (u *validator) tokens() {
	for i := range u.c.Tokens {
		t := &u.c.Tokens[i]
		path := join("tokens", t.Name)
		for name, missing := range map[string]bool{"issuer": t.Issuer == "", "audience": t.Audience == nil, "keys": t.Keys == ""} {
			if missing && !u.r.isWritten(join(path, name)) {
				u.r.fault(path, "%s is missing; write { issuer: https://id.example.com, audience: https://api.example.com, keys: https://id.example.com/jwks.json }", name)
			}
		}
		switch {
		case t.Keys == "" || isWebURL(t.Keys) && strings.HasPrefix(t.Keys, "https:"):
		case isWebURL(t.Keys):
			u.note(join(path, "keys"), "the keys are fetched over http, so anyone who can alter them in transit can forge tokens; use https if the issuer supports it")
		default:
			t.Keys = u.r.locate(join(path, "keys"), t.Keys, u.found)
			if err := u.r.files.check(t.Keys); err != nil {
				u.r.fault(join(path, "keys"), "%v", err)
			}
		}
	}
}
