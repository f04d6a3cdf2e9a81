package config

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"

	"outrider/sidecar/netaddr"
)

const (
	defaultWeight = 1
	maxWeight     = 1000
)

// backend reads one server: host:port, a URL, or a section with a weight.
type backend struct{ into *Backend }

// read accepts only text as an address: YAML reads a plain scalar with a colon as text.
func (b backend) read(r *reader, path string, n *node) {
	b.into.Weight = defaultWeight
	if n.kind != kindMapping {
		b.address().read(r, path, n)
		return
	}
	b.section().read(r, path, n)
	if n.get("address") == nil {
		r.faults.add(n.at, path, "the address is missing; write { address: \"host:port\" }")
	}
}

func (b backend) section() section {
	return section{keys: []key{
		{name: "address", value: b.address(), doc: "host:port, http(s)://host[:port], unix:/path/of/socket, or srv:name for hosts and ports from SRV records. Required."},
		{name: "weight", value: number(&b.into.Weight, 1, maxWeight), def: "1", doc: "The backend's share of the requests, relative to the other weights."},
	}}
}

func (b backend) address() value {
	return scalar[Backend]{into: b.into, kind: "host:port or URL", want: "an address such as app:8080", accepts: []scalarType{textual},
		form: schema{"type": "string"},
		parse: func(s string) (Backend, error) {
			parsed, err := parseBackend(s)
			parsed.Weight = b.into.Weight
			return parsed, err
		}}
}

func (b backend) schema() schema {
	return schema{"anyOf": []schema{b.address().schema(), require(b.section().schema(), "address")}}
}

func parseBackend(s string) (Backend, error) {
	if name, ok := netaddr.CutPrefix(s, SRVPrefix); ok {
		return parseSRV(name, s)
	}
	if isSocket(s) {
		path, err := parseSocket(s)
		return Backend{Socket: path, Raw: s}, err
	}
	if strings.Contains(s, "://") {
		return parseBackendURL(s)
	}
	host, port, err := parseHostPort(s)
	return Backend{Host: host, Port: port, Raw: s}, err
}

func parseSRV(name, written string) (Backend, error) {
	host, err := parseHost(name)
	if _, notName := netip.ParseAddr(host); err != nil || notName == nil {
		return Backend{}, fmt.Errorf("%q: write srv:NAME without a port, such as srv:orders.service.consul; the SRV records supply the ports", written)
	}
	return Backend{Host: host, Raw: written}, nil
}

func parseBackendURL(s string) (Backend, error) {
	u, err := url.Parse(s)
	if err != nil {
		return Backend{}, fmt.Errorf("%q is not a URL; write http://host:port or https://host:port", s)
	}
	port, known := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	switch {
	case !known:
		return Backend{}, fmt.Errorf("%q: the scheme must be http:// or https://, not %s://", s, u.Scheme)
	case u.User != nil || u.RawQuery != "" || u.Fragment != "" || u.Path != "" && u.Path != "/":
		return Backend{}, fmt.Errorf("%q: write only scheme, host and port; the path of a request is forwarded unchanged", u.Redacted())
	case u.Port() != "":
		port = u.Port()
	}
	host, number, err := parseHostPort(net.JoinHostPort(u.Hostname(), port))
	return Backend{Host: host, Port: number, Raw: s}, err
}
