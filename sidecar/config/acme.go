package config

import (
	"crypto/x509"
	"fmt"
	"net/mail"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// ACME configures the certificates that a listener obtains from a certificate authority.
type ACME struct {
	Names       []string // Names are in lower case, without a final dot.
	AcceptTerms bool
	Directory   string         // Directory is the URL of the authority.
	CA          string         // This PEM file verifies Directory. Without it, the system's roots do.
	Roots       *x509.CertPool // These are the contents of CA.
	Email       string
}

// ACME returns the listener's tls.acme, or nil if it has none.
func (l Listener) ACME() *ACME {
	if l.TLS == nil {
		return nil
	}
	return l.TLS.ACME
}

// AnswersChallenges reports whether a listener answers the challenges of an ACME authority. Those
// with TLS do too, because the authority follows a redirect to HTTPS.
func (c *Config) AnswersChallenges(l Listener) bool {
	return !l.TCP && !l.FromApp && slices.Contains(c.Listen, l) &&
		slices.ContainsFunc(c.Listen, func(other Listener) bool { return other.ACME() != nil })
}

// acme reads a listener's tls.acme.
type acme struct{ into **ACME }

func (a acme) read(r *reader, path string, n *node) {
	*a.into = new(ACME)
	acmeKeys(*a.into).read(r, path, n)
}

func (acme) section() section { return acmeKeys(new(ACME)) }

func (a acme) schema() schema { return require(a.section().schema(), "names", "accept_terms") }

func acmeKeys(a *ACME) section {
	return section{example: "; write acme: { names: [shop.example], accept_terms: true }", keys: []key{
		{name: "names", value: list[string]{into: &a.Names, kind: "list of domain names", item: func(s *string) value {
			return text(s, "domain name", "a domain name such as shop.example", "", checkDomain)
		}}, doc: "The domain names, each of which gets its own certificate. Wildcards and IP addresses are not possible. Required."},
		{name: "accept_terms", value: boolValue(&a.AcceptTerms),
			doc: "Agrees to the authority's terms of service. Must be `true`."},
		{name: "directory", value: text(&a.Directory, "URL", "an https URL", "", checkACMEDirectory), def: "https://acme-v02.api.letsencrypt.org/directory",
			doc: "The ACME directory of the authority. No other authority is contacted."},
		{name: "ca", value: text(&a.CA, "system or a path", "system or a path", "", checkNotEmpty), def: caSystem,
			doc: "The certificate authorities to trust when connecting to `directory`: those of the system, or those in a PEM file."},
		{name: "email", value: text(&a.Email, "email address", "an email address", "", checkEmail),
			doc: "An address at which the authority can contact you."},
	}}
}

func checkDomain(s string) error {
	_, notAnAddress := netip.ParseAddr(s)
	switch {
	case notAnAddress == nil:
		return fmt.Errorf("%q is an IP address; write a domain name, or use tls.certificates", s)
	case strings.Contains(s, "*"):
		return fmt.Errorf("%q is a wildcard, which an HTTP challenge cannot prove; list each name, or use tls.certificates", s)
	case strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII }):
		return fmt.Errorf("%q is not ASCII; write the name in Punycode (xn--)", s)
	case checkServerName(s) != nil:
		return fmt.Errorf("%q is not a domain name; write one such as shop.example, without a scheme or a port", s)
	}
	return nil
}

func checkACMEDirectory(s string) error {
	if u, err := url.Parse(s); err != nil || u.Scheme != "https" || u.Hostname() == "" {
		return fmt.Errorf("%q is not an https URL; write one such as https://ca.example/directory", s)
	}
	return nil
}

func checkEmail(s string) error {
	if parsed, err := mail.ParseAddress(s); s != "" && (err != nil || parsed.Address != s) {
		return fmt.Errorf("%q is not an email address; write one such as admin@shop.example", s)
	}
	return nil
}

// acme checks tls.acme of all listeners.
func (u *validator) acme() {
	listed := make(map[string]*ACME)
	for i, l := range u.c.Listen {
		a, path := l.ACME(), fmt.Sprintf("listen[%d].tls.acme", i)
		if a == nil || u.hasFault(path) {
			continue
		}
		if a.CA == caSystem || a.CA == "" {
			a.CA = ""
		} else {
			a.CA = u.r.locate(path+".ca", a.CA, u.found)
			a.Roots = u.certPool(path+".ca", a.CA)
		}
		u.acmeNames(path+".names", a, listed)
		if !a.AcceptTerms {
			u.r.fault(path+".accept_terms", "the authority requires that you agree to its terms of service; read them, and write accept_terms: true")
		}
		if u.c.StateDir == "" {
			u.r.fault(path, "state_dir is missing, so every start would order new certificates; set it to a directory that survives restarts")
		}
		if !slices.ContainsFunc(u.c.Listen, func(l Listener) bool { return l.TLS == nil && u.c.AnswersChallenges(l) && !isSocket(l.Address) }) {
			u.r.fault(path, "no cleartext HTTP listener can answer the authority's challenges; add one that the public port 80 reaches, such as { name: http, address: \":80\" }")
		}
	}
}

// acmeNames normalizes the names of a section, and adds them to listed.
func (u *validator) acmeNames(path string, a *ACME, listed map[string]*ACME) {
	if len(a.Names) == 0 && !u.hasFault(path) {
		u.r.fault(path, "a domain name is missing; write names: [shop.example]")
	}
	for i, name := range a.Names {
		name = strings.TrimSuffix(strings.ToLower(name), ".")
		switch other := listed[name]; {
		case other == nil || name == "":
		case other == a:
			u.r.fault(path, "%s is listed twice; remove one", name)
		case other.Directory != a.Directory || other.CA != a.CA || other.Email != a.Email:
			u.r.fault(path, "another listener orders %s with other settings; give both the same directory, ca and email", name)
		}
		a.Names[i], listed[name] = name, a
	}
}
