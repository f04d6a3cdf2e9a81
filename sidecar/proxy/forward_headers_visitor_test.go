package proxy_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/proxy"
)

func TestForwardingFieldsDescribeTheClient(t *testing.T) {
	t.Parallel()
	const others = "X-Forwarded-Port: 443\r\nX-Forwarded-Prefix: /a\r\nX-Forwarded-Ssl: on\r\nX-Forwarded-Scheme: https\r\nX-Real-IP: 192.0.2.1\r\n"
	kept := strings.Split(strings.TrimSpace(others), "\r\n")
	const told = others + "X-Forwarded-For: 192.0.2.1\r\nForwarded: for=192.0.2.1\r\nX-Forwarded-Proto: https\r\nX-A: b\r\n" +
		"X-Forwarded-Host: b\r\nX-Forwarded-For: 192.0.2.2, 192.0.2.3\r\nX-Forwarded-For:\r\n"
	ours := []string{"X-Forwarded-For: 127.0.0.1", "X-Forwarded-Proto: " + scheme(), "X-Forwarded-Host: a"}
	for name, row := range map[string]struct {
		fields  string
		options []option
		want    []string
	}{
		"a client that tells nothing":         {"", nil, ours},
		"a client that is not trusted":        {told, nil, ours},
		"a trusted client that tells nothing": {"", []option{trusting}, ours},
		"a trusted client": {told, []option{trusting}, slices.Concat(kept, []string{
			"X-Forwarded-Proto: https", "X-Forwarded-Host: b",
			"X-Forwarded-For: 192.0.2.1, 192.0.2.2, 192.0.2.3, 127.0.0.1", "Forwarded: for=192.0.2.1, for=127.0.0.1",
		})},
		"a trusted client that tells half": {"X-Forwarded-For: 192.0.2.1\r\n", []option{trusting}, []string{
			"X-Forwarded-For: 192.0.2.1, 127.0.0.1", "X-Forwarded-Proto: " + scheme(), "X-Forwarded-Host: a",
		}},
		"a trusted client where all is replaced": {told, []option{trusting, forwarding(proxy.Replace)}, ours},
		"nothing is added":                       {"", []option{forwarding(proxy.Off)}, nil},
		"nothing is changed": {told, []option{forwarding(proxy.Off)}, slices.Concat(kept, []string{
			"X-Forwarded-For: 192.0.2.1", "Forwarded: for=192.0.2.1", "X-Forwarded-Proto: https",
			"X-Forwarded-Host: b", "X-Forwarded-For: 192.0.2.2, 192.0.2.3", "X-Forwarded-For:",
		})},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, line := range fieldsOf(sent(t, get(row.fields), row.options...).raw) {
				if strings.Contains(line, "orwarded") || strings.HasPrefix(line, "X-Real-IP") {
					got = append(got, line)
				}
			}
			if !slices.Equal(got, row.want) {
				t.Errorf("the upstream got\n%q, want\n%q", got, row.want)
			}
		})
	}
}

// A field that contradicts those of the trusted proxy would lead to wrong redirects.
func TestTheSchemeAgreesWithAllForwardingFields(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]string{
		"X-Forwarded-Proto: https\r\n":                                             "https",
		"X-Forwarded-Proto: HTTPS,http\r\n":                                        "https",
		"X-Forwarded-Proto: http\r\nX-Forwarded-Ssl: on\r\n":                       "http",
		"X-Forwarded-Scheme: https\r\n":                                            "https",
		"X-Forwarded-Ssl: on\r\n":                                                  "https",
		"Forwarded: for=192.0.2.1;Proto=https;host=b, for=10.0.0.1;proto=http\r\n": "https",
		"Forwarded: for=192.0.2.1; proto=\"https\"\r\n":                            "https",
		"X-Forwarded-Ssl: off\r\n":                                                 scheme(),
		"X-Forwarded-Proto:\r\n":                                                   scheme(),
		"Forwarded: for=192.0.2.1\r\n":                                             scheme(),
	} {
		seen := make(chan string, 1)
		s := newSidecar(t, trusting, func(s *setup) { s.router = schemeReader(seen) })
		s.exchange(t, get(fields))
		if got := <-seen; got != want {
			t.Errorf("%q: the router sees %s", fields, got)
		}
		if got := sent(t, get(fields), trusting).Header.Get("X-Forwarded-Proto"); !strings.Contains(fields, "X-Forwarded-Proto") && got != want {
			t.Errorf("%q: the upstream sees %q", fields, got)
		}
	}
}

// schemeReader is a router that reports the scheme.
type schemeReader chan<- string

func (s schemeReader) Route(r *proxy.Request) proxy.Decision {
	s <- r.Scheme()
	return headerReader{}.Overdue(nil)
}
func (schemeReader) Limit() time.Duration                  { return 0 }
func (schemeReader) Overdue(*proxy.Request) proxy.Decision { return headerReader{}.Overdue(nil) }

func TestIgnoredForwardingFieldsAreLoggedOnceWithTheSettingToChange(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		fields          string
		options         []option
		header, setting string
	}{
		"https":                  {"X-Forwarded-For: 192.0.2.1\r\nX-Forwarded-Proto: https\r\n", nil, "X-Forwarded-Proto", "trusted_proxies"},
		"a port":                 {"X-Forwarded-Port: 443\r\n", nil, "X-Forwarded-Port", "trusted_proxies"},
		"a prefix":               {"X-Forwarded-Prefix: /a\r\n", nil, "X-Forwarded-Prefix", "trusted_proxies"},
		"an address":             {"x-real-ip: 192.0.2.1\r\n", nil, "x-real-ip", "trusted_proxies"},
		"a listener's own":       {"X-Forwarded-Ssl: on\r\n", []option{trusting, forwarding(proxy.Replace)}, "X-Forwarded-Ssl", "forwarded: replace"},
		"what all proxies send":  {"X-Forwarded-For: 192.0.2.1\r\nX-Forwarded-Host: b\r\nX-Forwarded-Proto: http\r\n", nil, "", ""},
		"a trusted client":       {"X-Forwarded-Proto: https\r\nX-Forwarded-Port: 443\r\n", []option{trusting}, "", ""},
		"fields that stay alone": {"X-Forwarded-Proto: https\r\nX-Forwarded-Port: 443\r\n", []option{forwarding(proxy.Off)}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if scheme() == "https" && row.header == "X-Forwarded-Proto" {
				row.header = "" // nothing is lost
			}
			hook, log := logged()
			s := newSidecar(t, append(row.options, log, to(newUpstream(t, answers(ok))))...)
			for range 3 {
				s.exchange(t, get(row.fields))
			}
			entries := hook.AllEntries()
			if row.header == "" {
				if len(entries) > 0 {
					t.Errorf("the log says %q", entries[0].Message)
				}
				return
			}
			if len(entries) != 1 || entries[0].Data["header"] != row.header || entries[0].Data["client"] != "127.0.0.1" || !strings.Contains(entries[0].Message, row.setting) {
				t.Errorf("the log says %v, want one line", entries)
			}
		})
	}
}
