package compose

import (
	"slices"
	"strings"
)

// Inside creates an override file by which a service runs its app through a sidecar in the same
// container. Its ports, networks and names stay as they are.
func Inside(file string, text []byte, t Target, o Options) (*Override, error) {
	p, err := load(file, text, o)
	if err != nil {
		return nil, err
	}
	s, err := p.find(t)
	if err != nil {
		return nil, err
	}
	mode := s.text("network_mode")
	if mode == "none" {
		return nil, s.errorAt("network_mode", "it has no network: there is nothing to proxy")
	}
	if err := p.checkProviders(programProvider()); err != nil {
		return nil, err
	}
	r, err := p.process(t, s, o)
	if err != nil {
		return nil, err
	}
	if why := r.whyFixedPort(); why != "" {
		r.note("the sidecar takes port %d, and %s has to listen on the one in PORT, but %s", t.Port, t.Service, why)
	}
	keys, sidecar := r.attach(o, programProvider()), Sidecar{Admin: AdminPort(0)}
	if !s.has("healthcheck") && r.image.Healthcheck == nil {
		keys = keys.with("healthcheck", mapping{}.with("test", []any{"CMD", programPath, "healthcheck"}).with("interval", "5s"))
	}
	// Replicas cannot share a port of the host, and only the owner of a network can publish one.
	if n, _ := s.replicas(); n == "1" && mode != "host" && !strings.Contains(mode, ":") {
		var published string
		sidecar.Admin, published = p.adminPorts(o).choose(t.Service)
		keys, sidecar.Dashboard = keys.with("ports", []any{published}), true
	}
	bypass := publishedBypass(s, slices.DeleteFunc(s.published(), func(b binding) bool { return b.leadsTo(t.Port) }))
	if o.Outbound[t.Service] == nil {
		bypass = append(bypass, outboundBypass(t))
	}
	return &Override{
		Text:  writeShared(o, []provider{programProvider()}, mapping{}.with(t.Service, keys)),
		Forms: map[string]Form{t.Service: Joined}, URLs: []string{urlOf(s.published(), t.Port)},
		Notes: r.notes, Bypass: bypass, Sidecars: []Sidecar{sidecar},
	}, nil
}
