package config

import (
	"slices"
	"strings"
	"testing"
)

func withACME(section, otherListener string) string {
	return "state_dir: state\nlisten:\n- { name: https, address: ':443', tls: { acme: " + section + " } }\n- " + otherListener + "\n" + clusterOne("")
}

func TestACMENamesAreNormalizedAndOnlyInboundListenersAnswerChallenges(t *testing.T) {
	c, err := loadText(withACME("{ names: [Shop.Example.], accept_terms: true }", "{ address: ':8080' }") + "\noutbound: true\n")
	c = valid(t, c, err)
	if a := c.Listen[0].ACME(); !slices.Equal(a.Names, []string{"shop.example"}) || a.Roots != nil || !strings.Contains(a.Directory, "//acme-v02.api.letsencrypt.org/") {
		t.Errorf("got %+v", a)
	}
	for _, l := range c.Listeners() {
		if got := c.AnswersChallenges(l); got != (l.Address == ":8080" || l.Address == ":443") {
			t.Errorf("listener %s answers challenges: %v", l.Name, got)
		}
	}
}

func TestBadACMESettingsAreRefused(t *testing.T) {
	const good, plain = "{ names: [a.example], accept_terms: true }", "{ address: ':80' }"
	with := func(keys string) string { return withACME("{ accept_terms: true, "+keys+" }", plain) }
	for _, row := range []struct{ text, want string }{
		{withACME("true", plain), "expected a section"},
		{withACME("{ names: [a.example] }", plain), "write accept_terms: true"},
		{withACME("{ names: [a.example], accept_terms: false }", plain), "write accept_terms: true"},
		{with("names: []"), "a domain name is missing"},
		{with("names: ['*.example']"), "is a wildcard"},
		{with("names: [192.0.2.1]"), "is an IP address"},
		{with("names: [bücher.example]"), "Punycode"},
		{with("names: ['https://a.example']"), "is not a domain name"},
		{with("names: [../a]"), "is not a domain name"},
		{with("names: [a.example, A.example]"), "listed twice"},
		{with("names: [a.example], directory: 'http://ca.example'"), "is not an https URL"},
		{with("names: [a.example], directory: ''"), "acme.directory"},
		{with("names: [a.example], email: admin"), "is not an email address"},
		{with("names: [a.example], ca: none.pem"), "acme.ca: none.pem"},
		{strings.TrimPrefix(withACME(good, plain), "state_dir: state\n"), "state_dir is missing"},
		{withACME(good, "{ address: 'unix:/run/a.sock' }"), "no cleartext HTTP listener"},
		{withACME(good, "{ address: ':80', protocol: tcp, cluster: one }"), "no cleartext HTTP listener"},
		{withACME(good, "{ address: ':8443', tls: { acme: { names: [a.example], email: a@a.example } } }"), "with other settings"},
	} {
		if _, err := loadText(row.text); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s\ngot %v, want %q", row.text, err, row.want)
		}
	}
}
