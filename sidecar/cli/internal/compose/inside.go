package compose

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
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
	if err := p.checkProviders(programProvider(), stateProvider()); err != nil {
		return nil, err
	}
	r, err := p.process(t, s, o)
	if err != nil {
		return nil, err
	}
	if why := r.whyFixedPort(); why != "" {
		r.note("the sidecar takes port %d, and %s has to listen on the one in PORT, but %s", t.Port, t.Service, why)
	} else {
		r.note("the sidecar takes port %d, so %s fails to start unless it listens on the port in PORT; if it cannot, leave out the command after --", t.Port, t.Service)
	}
	r.note("port %d accepts connections before the app does, so a script that waits for it no longer waits; use depends_on with condition: service_healthy", t.Port)
	if port := r.variables.value("PORT"); port != "" && port != strconv.Itoa(t.Port) {
		r.note("the variable PORT of %s is not %d; the sidecar replaces it with the port on which the app has to listen", t.Service, t.Port)
	}
	r.notes = append(r.notes, clientNotes(t, r.kept, `app: { address: "*:auto" }`)...)
	r.notes = append(r.notes, p.buildContextNotes([]Target{t}, o)...)
	keys, sidecar := r.attach(o, programProvider()), Sidecar{Admin: AdminPort(0)}
	if !s.has("healthcheck") && r.image.Healthcheck == nil {
		// Without start_period, `up --wait` would give up on an app that starts slowly.
		keys = keys.with("healthcheck", mapping{}.with("test", []any{"CMD", programPath, "healthcheck"}).with("interval", "5s").with("start_period", "5m"))
	}
	// Replicas cannot share a port of the host, and only the owner of a network can publish one.
	if n, _ := s.replicas(); n == "1" && mode != "host" && !strings.Contains(mode, ":") {
		var published string
		admins := p.adminPorts(o)
		sidecar.Admin, published = admins.choose(t.Service)
		r.comments = append(r.comments, admins.notes()...)
		r.comments = append(r.comments, admins.scaleNotes(t)...)
		keys, sidecar.Dashboard = keys.with("ports", []any{published}), true
	}
	bypass := publishedBypass(s, slices.DeleteFunc(s.published(), func(b binding) bool { return b.leadsTo(t.Port) }))
	bypass = append(bypass, newPortBypass(t))
	if o.Outbound[t.Service] == nil {
		bypass = append(bypass, outboundBypass(t))
	}
	comments := slices.Concat(r.comments, p.providerNotes([]Target{t}, programProvider()), p.pullNotes())
	return &Override{
		Text:  writeShared(o, []provider{programProvider()}, mapping{}.with(t.Service, keys), comments),
		Forms: map[string]Form{t.Service: Joined}, URLs: []string{urlOf(s.published(), t.Port)},
		Notes: r.notes, Bypass: bypass, Sidecars: []Sidecar{sidecar}, comments: comments,
	}, nil
}

// whyFixedPort returns the evidence that the app ignores PORT, or "" if there is none.
func (r *process) whyFixedPort() string {
	port := regexp.MustCompile(fmt.Sprintf(`(^|[\s=:]|^-p)%d($|[\s"'])`, r.Port))
	if slices.ContainsFunc(r.words, port.MatchString) {
		return fmt.Sprintf("its command names port %d (write $$PORT there)", r.Port)
	}
	words := strings.Fields(strings.Join(r.words, " ")) // also those of a script for sh -c
	usesPort := func(word string) bool { return strings.Contains(word, "$PORT") || strings.Contains(word, "${PORT") }
	if r.variables.value("PORT") != "" || slices.ContainsFunc(words, usesPort) {
		return ""
	}
	for _, word := range words {
		if name := path.Base(word); slices.Contains(ignoringPort(), name) {
			return name + " ignores the variable PORT (if this app uses it, set PORT in its environment)"
		}
	}
	return ""
}

// ignoringPort returns servers and runtimes that read PORT only if they are set up for that.
func ignoringPort() []string {
	return []string{
		"nginx", "openresty", "httpd-foreground", "apache2-foreground", "haproxy", "caddy", "traefik", "prometheus",
		"java", "catalina.sh", "dotnet", "uvicorn", "flask", "runserver",
	}
}
