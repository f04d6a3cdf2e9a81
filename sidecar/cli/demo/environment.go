package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"outrider/sidecar/cli/live"
)

// environment holds the parts of the demo: ports, sidecars, sample backends, and the
// control server that breaks them.
type environment struct {
	out      *live.Console
	sidecars []*sidecar
	control  *port
	backends []*backend
	failover *failover
}

// port is a listener that reserves a port until a server uses it.
type port struct {
	net  net.Listener
	busy int // the preferred port, if it was in use; else 0
}

func (p *port) address() string { return p.net.Addr().String() }

func (p *port) number() int { return p.net.Addr().(*net.TCPAddr).Port }

// reserve listens on the port, or on any free one if it is in use.
func reserve(host string, number int) (*port, error) {
	ln, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(number)))
	if err == nil {
		return &port{net: ln}, nil
	}
	ln, err = net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, fmt.Errorf("no free port on %s: %w", host, err)
	}
	return &port{net: ln, busy: number}, nil
}

func newEnvironment(o Options, out *live.Console) (*environment, error) {
	e := &environment{out: out, failover: newFailover()}
	if err := e.reserveAll(o); err != nil {
		e.close()
		return nil, err
	}
	return e, nil
}

const loopback = "127.0.0.1"

func (e *environment) reserveAll(o Options) error {
	for i := range o.Ports.Requests {
		one := newSidecar(fmt.Sprintf("demo-%d", i+1))
		e.sidecars = append(e.sidecars, one)
		if err := e.reserve(&one.requests, o.Host, o.Ports.Requests[i]); err != nil {
			return err
		}
		if err := e.reserve(&one.admin, o.Host, o.Ports.Admin[i]); err != nil {
			return err
		}
	}
	err := e.reserve(&e.sidecars[0].status, o.Host, o.Ports.Status)
	err = errors.Join(err, e.reserve(&e.control, o.Host, o.Ports.Control))
	for i, name := range []string{"one-a", "one-b", "two-a", "two-b"} {
		var reserved *port
		if err := e.reserve(&reserved, loopback, o.Ports.Backends[i]); err != nil {
			return err
		}
		e.backends = append(e.backends, newBackend(name, reserved.net))
	}
	return err
}

// reserve reserves a port, and prints a line if another one replaces it.
func (e *environment) reserve(into **port, host string, number int) error {
	reserved, err := reserve(host, number)
	if err != nil {
		return err
	}
	*into = reserved
	if reserved.busy != 0 {
		fmt.Fprintf(e.out, "port %d is in use; using %d instead\n", reserved.busy, reserved.number())
	}
	return nil
}

// wait waits until ctx is done and every sidecar has ended, or until the first one fails.
func (e *environment) wait(ctx context.Context) error {
	var errs []error
	for _, one := range e.sidecars {
		err := <-one.ended
		if errs = append(errs, err); ctx.Err() == nil {
			break
		}
	}
	return errors.Join(errs...)
}

// run runs the sample backends and the control server until ctx is done.
func (e *environment) run(ctx context.Context) {
	var parts sync.WaitGroup
	for _, b := range e.backends {
		b.revive()
	}
	control := newServer(http.HandlerFunc(e.serveControl), &parts)
	parts.Go(func() { _ = control.Serve(e.control.net) })
	<-ctx.Done()
	_ = control.Close()
	parts.Wait() // no request can revive a backend any more
	for _, b := range e.backends {
		b.close()
	}
}

func (e *environment) close() {
	ports := []*port{e.control}
	for _, one := range e.sidecars {
		ports = append(ports, one.requests, one.admin, one.status)
	}
	for _, reserved := range ports {
		if reserved != nil {
			_ = reserved.net.Close()
		}
	}
	for _, b := range e.backends {
		b.close()
	}
}

// serveControl serves /kill/NAME, /slow/NAME and /revive/NAME.
func (e *environment) serveControl(w http.ResponseWriter, r *http.Request) {
	action, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	b := e.find(name)
	if b == nil {
		http.Error(w, "try /kill/one-a, /slow/one-a or /revive/one-a; the backends are one-a, one-b, two-a, two-b", http.StatusNotFound)
		return
	}
	switch action {
	case "kill":
		e.failover.failed(b.address())
		b.kill()
	case "slow":
		e.failover.failed(b.address())
		b.slow()
	case "revive":
		e.failover.revived(b.address())
		b.revive()
	default:
		http.Error(w, "try kill, slow or revive", http.StatusNotFound)
		return
	}
	fmt.Fprintf(w, "%s: %s\n", name, b.state())
}

func (e *environment) find(name string) *backend {
	for _, b := range e.backends {
		if b.name == name {
			return b
		}
	}
	return nil
}

// names returns the names of the sample backends, by address.
func (e *environment) names() map[string]string {
	names := make(map[string]string)
	for _, b := range e.backends {
		names[b.address()] = b.name
	}
	return names
}

// printIntroduction prints what to try. The token is that of the first sidecar's admin API.
func (e *environment) printIntroduction(script script, token string) {
	out := e.out
	decides := "decides where each request goes"
	if script.written {
		decides = "was written for you"
	}
	if script.elsewhere != nil {
		fmt.Fprintf(out, "the script is in a temporary folder: %v\n", script.elsewhere)
	}
	row := func(left, right string) string {
		return fmt.Sprintf("    %s  %s\n", out.Paint(live.Bold, fmt.Sprintf("%-34s", left)), right)
	}
	first := e.sidecars[0]
	url := func(p *port, path string) string { return fmt.Sprintf("curl localhost:%d%s", p.number(), path) }

	admin := func(path string) string { return url(first.admin, path) }
	if !first.admin.net.Addr().(*net.TCPAddr).IP.IsLoopback() { // other hosts, and that of a container, need the token
		fmt.Fprintf(out, "\n  From outside this container, port %d needs the token:\n    TOKEN='Authorization: Bearer %s'\n", first.admin.number(), token)
		admin = func(path string) string {
			return fmt.Sprintf(`curl -H "$TOKEN" localhost:%d%-7s`, first.admin.number(), path) // as long as /status
		}
	}

	fmt.Fprint(out, "\n  Outrider demo: three gossiping sidecars in front of two clusters of backends.\n",
		"\n  In another terminal, send it requests:\n",
		row(url(first.requests, "/one/hello"), "goes to cluster one"),
		row(url(first.requests, "/two/hello"), "the rest goes to cluster two"),
		row("", fmt.Sprintf("the other sidecars: %d, %d", e.sidecars[1].requests.number(), e.sidecars[2].requests.number())),
		"\n  Change the rule:\n",
		row("edit "+script.path, decides),
		row("", "changes take effect when you save"),
		"\n  Break something:\n",
		row(url(e.control, "/kill/one-a"), "one-a stops, and no request fails"),
		row(url(e.control, "/slow/two-a"), "two-a takes 2 s to respond"),
		row(url(e.control, "/revive/one-a"), "one-a works again"),
		"\n  Look inside:\n",
		"    ", out.Paint(live.Bold, first.app.Dashboard()), "\n", row("", "the dashboard, for one browser"),
		row(url(first.status, "/readyz"), "is it ready?"),
		row(url(first.status, "/metrics"), "counters, for Prometheus"),
		row(admin("/status"), "its state, as JSON"),
		row(admin("/health"), "each sidecar's view of the backends"),
		row(admin("/peers"), "the peers"),
		"\n  Press Ctrl-C to stop. Requests, their backends and state changes appear below.\n\n")
}
