package proxy

import (
	"errors"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
)

// start begins to serve a connection after its PROXY protocol header and TLS handshake, if it has them.
func (c *client) start() {
	if c.listener.isTCP() {
		c.server.loop.Go(c.serveTCP) // at once, because the server may speak first
		return
	}
	c.server.loop.Start(c.conn, c)
}

// serveTCP forwards a connection of a TCP listener. It is one exchange.
func (c *client) serveTCP() { c.server.begin(c).runTCP() }

// runTCP is run for a connection of a TCP listener.
func (x *exchange) runTCP() {
	defer x.client.contain(x)
	x.describeTCP()
	x.decision = x.callRouter(x.listener.Router)
	if x.settings.Capture != nil {
		x.tracker = x.settings.Capture(&x.Request)
		x.trackDecision()
	}
	if err := x.forwardTCP(); err != nil {
		if fault, ok := errors.AsType[*Fault](err); ok {
			fault.ResetClient = true // the client would not understand a response
		}
		x.fail(err)
	}
	x.report()
	x.server.finish(x)
}

// describeTCP gives the exchange a head for routers and reports: the method is TCP, and the
// listener's name is the target.
func (r *Request) describeTCP() {
	const method = "TCP"
	r.summary.TCP = true
	r.head = []byte(method + r.listener.Name)
	r.req.Method = http1.Span{End: uint32(len(method))}
	r.req.Path = http1.Span{Start: uint32(len(method)), End: uint32(len(r.head))}
	r.body.Start(http1.Framing{})
	r.makeID()
}

// IsTCP reports whether this is a connection of a TCP listener, and not a request.
func (r *Request) IsTCP() bool { return r.summary.TCP }

func (x *exchange) forwardTCP() error {
	x.summary.Phase = summary.Connecting
	if fault := x.decision.Fault; fault != nil {
		return fault
	}
	if err := x.injectBeforeConnect(); err != nil {
		return err
	}
	x.policy = x.decision.Cluster.Policy()
	if err := x.connectTunnel(); err != nil {
		return err
	}
	if x.tracker != nil {
		x.tracker.Body(nil, true)
	}
	x.becomeTunnel(tunnelIdle(x.policy))
	return nil
}

// tunnelIdle returns the idle limit of a tunnel that is no upgrade; 0 unless one is configured,
// since the connections of a database pool are silent for hours.
func tunnelIdle(p *cluster.Policy) time.Duration {
	if p.StreamIdleByDefault {
		return 0
	}
	return p.StreamIdle
}

// connectTunnel makes a new connection to a backend of the decision's cluster, as x.policy says, and
// leaves it in x.up.
func (x *forwarding) connectTunnel() error {
	x.reach(summary.Connecting)
	if err := x.makeAttempts(true); err != nil {
		return err
	}
	x.reach(summary.Tunnelling)
	return nil
}
