package compose

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Services creates an override file by which the targets find and call each other through sidecars. Each
// runs in the container of its app, because compose cannot scale a pair of containers.
func Services(file string, text []byte, targets []Target, o Options) (*Override, error) {
	p, err := load(file, text, o)
	if err != nil {
		return nil, err
	}
	providers := []provider{programProvider(), keyProvider(keyFolder)}
	if err := p.checkProviders(append(providers, stateProvider())...); err != nil {
		return nil, err
	}
	members, err := p.members(targets, o)
	if err != nil {
		return nil, err
	}
	var named []*service
	for _, m := range members {
		named = append(named, m.service)
	}
	network, join, err := p.meetingPoint(named)
	if err != nil {
		return nil, err
	}
	result := &Override{Forms: map[string]Form{}}
	var services mapping
	var notes, comments serviceNotes
	admins := p.adminPorts(o)
	for _, m := range members {
		hosts := p.connect(m, members, o.Outbound[m.Service] != nil)
		m.useHealthCheck()
		if err := p.checkCopy(m.service, []any{hosts, m.keys}); err != nil {
			return nil, err
		}
		key := keyProvider(m.placeKey(o.Earlier.Configs[m.Service]))
		keys := m.attach(o, programProvider(), key).with("group_add", []any{keyGroup}).
			with("networks", mapping{}.with(network, mapping{}.with("aliases", []any{join})))
		if len(hosts) > 0 {
			keys = keys.with("extra_hosts", hosts)
		}
		sidecar := Sidecar{Admin: AdminPort(0), Name: m.name, Join: join, Calls: m.calls, KeyFile: key.folder + keyFile, OnAllDown: m.shortenWaits(members)}
		// One dashboard shows all services. It goes to one that a fixed port already keeps from being scaled.
		if slices.ContainsFunc(m.service.published(), binding.isFixed) && !slices.ContainsFunc(result.Sidecars, func(s Sidecar) bool { return s.Dashboard }) {
			var published string
			sidecar.Admin, published = admins.choose(m.Service)
			keys, sidecar.Dashboard = keys.with("ports", []any{published}), true
		}
		m.notes = append(m.notes, m.service.networkNotes()...)
		m.noteLimits(len(members) > 1)
		m.noteJoiners(p.joiners(m.service))
		m.noteLostCalls(o)
		if sharers := p.volumeSharers(m.service, targets); len(sharers) > 0 {
			m.note("volumes_from gives the gossip key of %s to %s, which could then call in the name of any service; share a named volume instead",
				m.Service, strings.Join(sharers, ", "))
		}
		services = services.with(m.Service, keys)
		result.Forms[m.Service] = Joined
		result.URLs = append(result.URLs, urlOf(m.service.published(), m.Port))
		result.Sidecars = append(result.Sidecars, sidecar)
		notes.add(m.Service, m.notes...)
		comments.add(m.Service, m.comments...)
	}
	result.Notes, result.comments = append(notes.lines(), p.buildContextNotes(targets, o)...), comments.lines()
	if len(members) > 1 {
		result.Notes = append(result.Notes, "among these services, a name now leads only to the port that you named for it, and only cleartext HTTP and gRPC get through",
			"a script that waits for such a port no longer waits, a call to a service that is not running waits up to 60s, and a caller's own sticky sessions have no effect",
			"a call fails if the app takes over 60s to respond, and an app cannot listen on the port of a service that it calls; the override file has remedies for all these",
			"calls come from the container's own address; if an app listens on that alone, a rule such as Apache's `Require local` admits them, so let it listen on 0.0.0.0")
		result.comments = append(result.comments,
			"the port of another service accepts connections at once, so a script that waits for it no longer waits; use depends_on with condition: service_healthy",
			"an app cannot listen on the port of a service that it calls; if an app has further ports, list them under expose, and run init again",
			"a call to a service that is not running no longer fails at once, but waits up to 60s for it to start; if a caller can do without it, write clusters.NAME.on_all_down: "+optionalWait+" in the caller's outrider.yaml",
			"the sidecar now chooses the replica, so a caller's own balancing, such as nginx's ip_hash, has no effect; to keep a session on one replica, set clusters.NAME.sticky, or balance: hash with a header as hash_key, in the caller's outrider.yaml",
			"a call fails if the app takes over 60s to respond, or a stream is silent for 5m; to allow more, set clusters.app.timeouts for the called service")
	}
	result.comments = slices.Concat(result.comments, admins.notes(), p.providerNotes(targets, providers...), p.pullNotes())
	result.Text, result.Bypass = writeShared(o, providers, services, result.comments), p.meshBypass(members, targets)
	return result, nil
}

// Call is an entry of service.calls.
type Call struct {
	Name    string
	Address netip.AddrPort // invalid if only the outbound listener takes the calls
}

// member is one of the services that find each other.
type member struct {
	*process
	name   string     // service.name
	host   netip.Addr // at which the others call it, in their own containers
	calls  []Call
	bypass []string
}

func (p *project) members(targets []Target, o Options) ([]*member, error) {
	var members []*member
	directory := o.Earlier.directory()
	err := p.each(targets, func(t Target, s *service) error {
		if err := p.checkMember(t, s); err != nil {
			return err
		}
		r, err := p.process(t, s, o)
		if err != nil {
			return err
		}
		if protocol := r.otherProtocol(); protocol != "" {
			return s.errorAt("", "port %d is that of %s, and sidecars take only cleartext HTTP and gRPC from apps; leave the service out, and the others reach it as before", t.Port, protocol)
		}
		m := &member{process: r, name: directory.name(t.Service), host: directory.address(t.Service)}
		if m.name != t.Service {
			m.note("sidecars and scripts know %s as %s; apps call it as before", t.Service, m.name)
		}
		members = append(members, m)
		return nil
	})
	return members, err
}

// servicePort is the default of service.listen.
const servicePort = 6192

func (p *project) checkMember(t Target, s *service) error {
	switch mode := s.text("network_mode"); {
	case mode != "":
		return s.errorAt("network_mode", "with network_mode: %s it is in no network of the project, where sidecars find each other; remove that key, or leave the service out", mode)
	case t.Port == servicePort:
		return s.errorAt("", "sidecars call each other on port %d; make the app listen on another one", servicePort)
	}
	return nil
}

// otherProtocol returns the protocol of the app's port if that is known not to be cleartext HTTP, or "".
func (r *process) otherProtocol() string {
	if r.Port == fpmPort && strings.Contains(r.commandLine(), "php-fpm") && !r.kept.hasPHP() { // beside a web server, whose port was meant
		return "FastCGI"
	}
	notHTTP := map[int]string{25: "SMTP", 1433: "SQL Server", 3306: "MySQL", 5432: "PostgreSQL", 5672: "AMQP", 6379: "Redis", 9092: "Kafka", 11211: "memcached", 27017: "MongoDB", 443: "TLS"}
	return notHTTP[r.Port]
}

// meetingPoint returns a network of all the services, and the name that resolves to them there. A sidecar
// announces one address: the one from which it reaches that name.
func (p *project) meetingPoint(services []*service) (network, join string, err error) {
	common := services[0].networks()
	var each []string
	for _, s := range services {
		common = slices.DeleteFunc(common, func(n string) bool { return !slices.Contains(s.networks(), n) })
		each = append(each, fmt.Sprintf("%s is in %s", s.name, strings.Join(s.networks(), " and ")))
	}
	if len(common) == 0 {
		return "", "", fmt.Errorf("the services have no network in common (%s), but each sidecar announces one address to all others; add one network to all of them, or name fewer services", strings.Join(each, "; "))
	}
	// Other projects can join a network that is external or has a fixed name.
	own := slices.IndexFunc(common, func(n string) bool {
		external := p.top.get("networks", n, "external")
		return (external == nil || isFalse(p.variables.resolve(external))) && p.top.get("networks", n, "name") == nil
	})
	if own < 0 || p.service(gossipAlias) != nil {
		return common[max(own, 0)], gossipAlias + "-" + strings.ReplaceAll(p.name, "_", "-"), nil
	}
	return common[own], gossipAlias, nil
}

// noteJoiners notes what changes for the services that share the member's network, and so its hosts file.
func (m *member) noteJoiners(joiners []string) {
	var ports []string
	for _, call := range m.calls {
		if port := strconv.Itoa(int(call.Address.Port())); call.Address.IsValid() && !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	if len(joiners) > 0 && len(ports) > 0 {
		m.note("%s shares the network of %s, so its calls count as those of %[2]s, and it can no longer listen on these ports: %s",
			strings.Join(joiners, ", "), m.Service, strings.Join(ports, " "))
	}
}

// noteLimits notes what the member's own settings rule out.
func (m *member) noteLimits(isCalled bool) {
	if m.Port == 0 {
		return
	}
	if strings.HasPrefix(m.kept.appAddress(), ":") {
		m.note(`calls reach %s from 127.0.0.1, and its PORT is replaced; to avoid both, write "*:%d" as app.address in its outrider.yaml`, m.Service, m.Port)
	}
	others := m.service.declaredPorts(slices.Collect(maps.Keys(m.image.ExposedPorts))...)
	if len(others) > 0 && !others[m.Port] {
		m.note("%s neither exposes nor publishes port %d; check that the app listens on it in its container", m.Service, m.Port)
	}
	if delete(others, m.Port); len(others) > 0 && isCalled {
		m.note("the other services no longer reach these ports of %s by its name: %s", m.Service, strings.Trim(fmt.Sprint(slices.Sorted(maps.Keys(others))), "[]"))
	}
}
