package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// changeEverything makes the changes of one round.
func (a *aging) changeEverything() error {
	if err := errors.Join(a.replaceBackend(), a.certify(), a.saveScript(), a.reload()); err != nil {
		return err
	}
	if err := errors.Join(a.saveData(), a.reload()); err != nil { // a change of the data alone takes another path
		return err
	}
	a.tally.count("change: script, data, certificate and backend")
	return errors.Join(a.replaceStreams(), a.moveVisitor())
}

func (a *aging) reload() (err error) {
	for _, one := range a.sidecars {
		err = errors.Join(err, a.configure(one, one.name), one.callAdmin(http.MethodPost, "/reload"))
	}
	return err
}

const agingConfiguration = `name: %[1]s
state_dir: %[2]s.state
listen:
  - { name: main, address: %[3]q }
  - { name: secure, address: %[4]q, tls: { certificates: [{ cert: cert.pem, key: cert.pem }] } }
  - { name: side, address: %[5]q, cluster: one }
status: { listen: %[6]q }
admin: { listen: %[7]q, token_file: token, pprof: true }
gossip: { listen: %[8]q, share_loopback: true, join: [%[9]s] }
log: { access: { file: %[2]s.access } }
script: { file: route.js, data: data.json, timeout: 2s, on_error: fail }
clusters:
  one: { backends: [%[10]q, %[11]q] }
  h2: { backends: [%[10]q, %[11]q], protocol: h2c }
`

// configure writes the configuration of a sidecar, whose peers know it by name.
func (a *aging) configure(one *sidecar, name string) error {
	return a.save(one.name+".yaml", fmt.Sprintf(agingConfiguration, name, one.name, one.plain, one.secure, one.side,
		one.status, one.admin, one.gossip, strings.Join(a.gossip(), ", "), a.backends[0].address, a.backends[1].address))
}

// roundsField names the rounds in which the script and the data were saved that have routed a request.
const roundsField = "X-Rounds"

func (a *aging) saveScript() error {
	return a.save("route.js", fmt.Sprintf(`function route(req, ctx) {
  const cluster = req.path.startsWith("/h2/") ? "h2" : ctx.data.tenants.t1.cluster;
  return { cluster, responseHeaders: { %q: "%d " + ctx.data.round } };
}
`, roundsField, a.round))
}

// saveData writes a table that is so large that minRounds versions of it exceed maxHeapGrowth.
func (a *aging) saveData() error {
	tenants := make([]string, 3000)
	for i := range tenants {
		tenants[i] = fmt.Sprintf(`"t%d": {"cluster": "one", "plan": "gold", "seats": %[1]d}`, i)
	}
	return a.save("data.json", fmt.Sprintf(`{"round": %d, "tenants": {%s}}`, a.round, strings.Join(tenants, ", ")))
}

func (a *aging) addBackend() error {
	b := &backend{address: "127.0.0.1:0", http2: true}
	a.backends = append(a.backends, b)
	return b.start()
}

// replaceBackend replaces the older backend by one at a new address. The old one stops accepting
// requests a round later, and keeps serving its streams.
func (a *aging) replaceBackend() error {
	if old := a.retired; old != nil {
		go func() { _ = old.server.Shutdown(context.Background()) }()
	}
	a.retired, a.backends = a.backends[0], a.backends[1:]
	return a.addBackend()
}

// moveVisitor lets the visitor join, leave, join and crash, in every second round.
func (a *aging) moveVisitor() error {
	switch a.round % 8 {
	case 1, 5:
		a.tally.count("change: a peer joins")
		return a.start(a.visitor, fmt.Sprint("visitor-", a.round))
	case 3:
		a.tally.count("change: a peer leaves")
		a.visitor.stop()
	case 7:
		a.tally.count("change: a peer crashes")
		a.visitor.kill()
	}
	return nil
}
