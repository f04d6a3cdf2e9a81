package app_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"outrider/gossip"
	"outrider/sidecar/admin"
	"outrider/sidecar/app"
	"outrider/sidecar/health"
)

// gossiping returns a gossip section for sidecars on this host.
func gossiping(join ...string) string {
	quoted := make([]string, len(join))
	for i, address := range join {
		quoted[i] = fmt.Sprintf("%q", address)
	}
	return fmt.Sprintf("gossip: { listen: '127.0.0.1:0', share_loopback: true, join: [%s] }\n", strings.Join(quoted, ", "))
}

// startPeers runs sidecars with these names, and waits until they know each other and have
// checked their backends.
func startPeers(t *testing.T, configuration func(name string) string, names ...string) []*sidecar {
	t.Helper()
	var all []*sidecar
	var join []string
	for _, name := range names {
		s := start(t, configuration(name)+fmt.Sprintf("name: %s\n", name)+gossiping(join...))
		join = append(join, s.Peers().Self.Address)
		all = append(all, s)
	}
	acquainted(t, all...)
	return all
}

func acquainted(t *testing.T, all ...*sidecar) {
	t.Helper()
	for _, s := range all {
		s.awaitReady()
		eventually(t, "all know each other", func() bool { return len(s.Peers().Peers) == len(all)-1 })
	}
	// Each sender rounds the age of a claim up to a millisecond, and a check refutes the claims that seem older.
	checked, rounding := time.Now(), time.Duration(len(all))*time.Millisecond
	eventually(t, "a new claim is newer than the first checks", func() bool { return time.Since(checked) > rounding })
}

func same(configuration string) func(string) string {
	return func(string) string { return configuration }
}

// healthOf returns the health of a backend as a sidecar sees it.
func (s *sidecar) healthOf(b *backend) admin.BackendHealth {
	s.t.Helper()
	for _, known := range s.Health().Backends {
		if known.Address == b.addr {
			return known
		}
	}
	s.t.Fatalf("no backend %s", b.addr)
	return admin.BackendHealth{}
}

func TestAllSidecarsAvoidABackendThatOneOfThemFindsDown(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a", "one-b")
	all := startPeers(t, same(fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    %s\n", list(one...), seldom)), "web-1", "web-2", "web-3")
	one[0].die()
	eventually(t, "a request of web-1 has met it", func() bool {
		if a := all[0].get("/"); a.body != "one-b" {
			t.Fatalf("a request failed: %+v", a)
		}
		return all[0].state(one[0]) != "up"
	})
	all[0].awaitState(one[0], "down")
	for _, s := range all[1:] {
		s.awaitState(one[0], "suspect") // their own next check is an hour away
		if a := s.get("/"); a.body != "one-b" {
			t.Errorf("a request failed: %+v", a)
		}
	}
	if n := all[1].Status().Clusters[0].Backends[0].Requests + all[2].Status().Clusters[0].Backends[0].Requests; n != 0 {
		t.Errorf("%d requests of the others had to find out by themselves", n)
	}
	why := all[1].healthOf(one[0]).Why
	if !strings.Contains(why, "web-1 says down") || !strings.HasPrefix(why, one[0].addr+" suspect: no failures here") {
		t.Errorf("web-2 says: %s", why)
	}
	one[0].revive()
	for _, s := range all { // a probe passes, and brings the check of web-1 forward
		s.awaitState(one[0], "up")
	}
}

func TestASidecarThatReachesABackendUsesItWhateverPeersClaim(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a", "one-b")
	s := start(t, fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    %s\n", list(one...), seldom)+gossiping())
	s.awaitReady()
	subject := health.Subject{Addr: netip.MustParseAddrPort(one[0].addr), Kind: health.ByTCP}
	if err := poison(t, s).Publish(subject.Key(), gossip.Down); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it contests the claim", func() bool {
		known := s.healthOf(one[0])
		return known.State == "up" && known.Contested && strings.Contains(known.Why, "says down") && strings.Contains(known.Why, "contested")
	})
	holdsFor(t, 500*time.Millisecond, "it uses the backend", func() bool { return s.state(one[0]) == "up" })
}

func TestAFailedCheckWithOtherHeadersRaisesNoSuspicion(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a", "one-b")
	all := startPeers(t, func(name string) string {
		interval := map[string]string{"web-1": "50ms", "web-2": "1h"}[name]
		return fmt.Sprintf("clusters:\n  one:\n    backends: %s\n    check: { type: http, interval: %s, headers: { Tenant: %s } }\n", list(one...), interval, name)
	}, "web-1", "web-2")
	all[1].awaitReady()
	one[0].does(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	eventually(t, "web-2 has the claim", func() bool { return strings.Contains(all[1].healthOf(one[0]).Why, "web-1 says down") })
	holdsFor(t, 200*time.Millisecond, "web-2 ignores it", func() bool { return all[1].state(one[0]) == "up" })
}

// poison joins the gossip network as a member that is not a sidecar.
func poison(t *testing.T, victim *sidecar) *gossip.Mesh {
	t.Helper()
	mesh, err := gossip.New(gossip.Options{
		Name: "poison", Bind: netip.MustParseAddrPort("127.0.0.1:0"), Join: []string{victim.Peers().Self.Address},
		Log: newLogbook(t).logger, Rand: rand.New(rand.NewPCG(5, 6)),
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	ctx, stop := context.WithCancel(context.Background())
	go func() { ended <- mesh.Run(ctx) }()
	t.Cleanup(func() { stop(); <-ended })
	<-mesh.Started()
	eventually(t, "it is a member", func() bool { return len(victim.Peers().Peers) == 1 && mesh.Size() == 1 })
	return mesh
}

func TestAPeerThatClaimsEverythingIsDownRemovesNoBackend(t *testing.T) {
	t.Parallel()
	one, two := newBackends(t, "one-a", "one-b", "one-c"), newBackends(t, "two-a")
	s := start(t, twoClusters(one, two, quick)+gossiping())
	s.awaitReady()
	mesh := poison(t, s)
	ticker := time.NewTicker(5 * pace)
	defer ticker.Stop()
	end := time.Now().Add(2 * time.Second)
	for round := 0; time.Now().Before(end); round++ {
		<-ticker.C
		for _, b := range append(one, two...) {
			for _, kind := range []health.ClaimKind{health.ByTCP, health.ByHTTP, health.ByTraffic, health.ByOwner} {
				subject := health.Subject{Addr: netip.MustParseAddrPort(b.addr), Kind: kind}
				state := gossip.Down
				if kind == health.ByOwner {
					state = gossip.Draining
				}
				if round%2 == 1 {
					state = gossip.Up
				}
				if err := mesh.Publish(subject.Key(), state); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, path := range []string{"/one/x", "/two/x"} {
			if a := s.get(path); a.status != http.StatusOK {
				t.Fatalf("%s: %+v", path, a)
			}
		}
		for _, b := range append(one, two...) {
			if s.state(b) == "down" {
				t.Fatalf("%s went out: %s", b.name, s.healthOf(b).Why)
			}
		}
	}
}

func TestDrainedAppGetsNoNewRequestsWhileOthersAreUp(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a", "one-b")
	owner := start(t, fmt.Sprintf("name: owner\napp: %q\nclusters:\n  one:\n    backends: %s\n    %s\n", one[0].addr, list(one...), quick)+gossiping())
	s := start(t, fmt.Sprintf("name: other\nclusters:\n  one:\n    backends: %s\n    %s\n", list(one...), quick)+gossiping(owner.Peers().Self.Address))
	acquainted(t, owner, s)
	eventually(t, "the owner tells which app it fronts", func() bool { return s.Peers().Peers[0].Fronts == one[0].addr })
	if err := owner.Drain(); err != nil {
		t.Fatal(err)
	}
	s.awaitState(one[0], "draining")
	if p := s.Peers().Peers[0]; !p.Draining {
		eventually(t, "the peer shows as draining", func() bool { return s.Peers().Peers[0].Draining })
	}
	for range 20 {
		if a := s.get("/"); a.body != "one-b" {
			t.Fatalf("a new request went to %s", a.body)
		}
	}
	one[1].die()
	eventually(t, "it is used when nobody else is left", func() bool { return s.get("/").body == "one-a" })
	one[1].revive()
	if err := owner.Undrain(); err != nil {
		t.Fatal(err)
	}
	s.awaitState(one[0], "up")
}

func TestAGossipPortInUseIsNamed(t *testing.T) {
	taken, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	s := &sidecar{t: t, file: filepath.Join(t.TempDir(), "outrider.yaml"), log: newLogbook(t)}
	s.write(fmt.Sprintf("clusters:\n  one: { backends: ['127.0.0.1:9'] }\ngossip: { listen: %q }\n", taken.LocalAddr()))
	c, err := s.load()
	if err != nil {
		t.Fatal(err)
	}
	a, err := app.New(c, app.Options{Log: s.log.logger, Load: s.load})
	if err != nil {
		t.Fatal(err)
	}
	err = a.Run(t.Context())
	if err == nil || !strings.Contains(err.Error(), "gossip.listen cannot use "+taken.LocalAddr().String()) {
		t.Errorf("it says %v", err)
	}
}

func key(fill byte) string {
	return base64.StdEncoding.EncodeToString([]byte(strings.Repeat(string(fill), 32)))
}

func TestTheSecretIsRotatedByEditingItsFile(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	secret := filepath.Join(t.TempDir(), "secret")
	writeFile(t, secret, key('a'))
	with := func(name string, join ...string) string {
		return fmt.Sprintf("name: %s\nclusters:\n  one: { backends: %s }\n", name, list(one...)) +
			strings.Replace(gossiping(join...), "}", ", secret_file: "+secret+" }", 1)
	}
	first := start(t, with("web-1"))
	all := []*sidecar{first, start(t, with("web-2", first.Peers().Self.Address))}
	acquainted(t, all...)
	for _, keys := range []string{key('a') + "\n" + key('b'), key('b') + "\n" + key('a'), key('b')} {
		// Not after the last step, which may overtake a packet with the old key.
		for _, s := range all {
			if rejected := s.Peers().Rejected; len(rejected) > 0 {
				t.Errorf("rejected meanwhile: %v", rejected)
			}
		}
		writeFile(t, secret, keys)
		for _, s := range all {
			if err := s.Reload(t.Context(), admin.Manual); err != nil {
				t.Fatal(err)
			}
			if n := len(s.Peers().Peers); n != 1 {
				t.Fatalf("%d peers while the secret is rotated", n)
			}
		}
	}
	late := start(t, with("web-3", first.Peers().Self.Address))
	acquainted(t, append(all, late)...)
	writeFile(t, secret, "c2hvcnQ=")
	if err := first.Reload(t.Context(), admin.Manual); err == nil || !strings.Contains(err.Error(), "16, 24 or 32") {
		t.Errorf("a short secret: %v", err)
	}
	if n := len(first.Peers().Peers); n != 2 {
		t.Errorf("%d peers after a refused reload", n)
	}
}

func TestPeersShowWhichSidecarsRunAnotherScript(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	scripts := map[string]string{}
	for _, name := range []string{"web-1", "web-2"} {
		scripts[name] = filepath.Join(t.TempDir(), "route.js")
		writeFile(t, scripts[name], "function route() { return 'one'; }")
	}
	all := startPeers(t, func(name string) string {
		return fmt.Sprintf("script: { file: %q }\nclusters:\n  one: { backends: %s }\n", scripts[name], list(one...))
	}, "web-1", "web-2")
	eventually(t, "both run the same", func() bool {
		p := all[0].Peers()
		return p.Self.Script != "" && p.Peers[0].Script == p.Self.Script && p.Peers[0].Config == p.Self.Config && len(p.Peers[0].Drift) == 0
	})
	writeFile(t, scripts["web-2"], "function route() { return ['one']; }")
	eventually(t, "the drift shows", func() bool {
		drift := all[0].Peers().Peers[0].Drift
		return len(drift) == 1 && drift[0] == "script"
	})
}

func TestOtherPeersAreJoinedByAReload(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	clusters := fmt.Sprintf("clusters:\n  one: { backends: %s }\n", list(one...))
	a, b := start(t, "name: a\n"+clusters+gossiping()), start(t, "name: b\n"+clusters+gossiping())
	a.write("name: a\n" + clusters + gossiping(b.Peers().Self.Address))
	if err := a.Reload(t.Context(), admin.Manual); err != nil {
		t.Fatal(err)
	}
	acquainted(t, a, b)
	a.write("name: a\n" + clusters + strings.Replace(gossiping(), "}", ", label: other }", 1))
	if err := a.Reload(t.Context(), admin.Manual); err == nil || !strings.Contains(err.Error(), "gossip") {
		t.Errorf("another label while running: %v", err)
	}
}

func TestForwardedHeadersOfPeersAreTrustedIfConfigured(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a")
	one[0].does(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("X-Forwarded-For"))
	})
	clusters := fmt.Sprintf("clusters:\n  one: { backends: %s }\n", list(one...))
	s := start(t, "name: a\ntrusted_proxies: [peers]\n"+clusters+gossiping())
	s.awaitReady()
	ask := func() string {
		s.client.CloseIdleConnections()
		request, _ := http.NewRequest(http.MethodGet, "http://"+s.addr+"/", http.NoBody)
		request.Header.Set("X-Forwarded-For", "192.0.2.7")
		a, err := s.do(request)
		if err != nil {
			t.Fatal(err)
		}
		return a.body
	}
	if got := ask(); got != "127.0.0.1" {
		t.Errorf("before there are peers: %q", got)
	}
	acquainted(t, s, start(t, "name: b\n"+clusters+gossiping(s.Peers().Self.Address)))
	if got := ask(); got != "192.0.2.7, 127.0.0.1" {
		t.Errorf("from the address of a peer: %q", got)
	}
}

func TestPeersWithTheSameNameAreDistinguished(t *testing.T) {
	t.Parallel()
	one := newBackends(t, "one-a", "one-b")
	clusters := fmt.Sprintf("name: web\nclusters:\n  one:\n    backends: %s\n    %s\n", list(one...), quick)
	first := start(t, clusters+gossiping())
	all := []*sidecar{first}
	for range 2 {
		all = append(all, start(t, clusters+gossiping(first.Peers().Self.Address)))
	}
	acquainted(t, all...)
	one[0].die()
	for _, s := range all {
		s.awaitState(one[0], "down")
		peers := s.Health().Peers
		if len(peers) != 2 || peers[0] == peers[1] || !strings.HasPrefix(peers[0], "web-") {
			t.Errorf("the others are called %q", peers)
		}
	}
}
