package proxy

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net/http"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/base/hostlist"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// Tunnel is the decision on a CONNECT request.
type Tunnel struct {
	Cluster *cluster.Cluster // gets the bytes that are no requests
	Fault   *Fault           // refuses the tunnel; nil if it is permitted
	// Inspect serves cleartext HTTP/1 and HTTP/2 inside the tunnel as requests.
	Inspect bool
	// Intercept ends TLS inside the tunnel, which then carries nothing but requests; optional.
	Intercept *Interception
}

// Interception says how the proxy ends the TLS of a client.
type Interception struct {
	TLS    *tls.Config
	Advice string // for the log: what to do about a client that does not trust the certificate
}

// openTunnel is a tunnel whose content is served as requests.
type openTunnel struct {
	host      hostlist.Host
	intercept *Interception // nil if the tunnel cannot carry TLS
	anyHost   bool          // the tunnel's host replaces another Host, as that of a URL in absolute form does
}

// tunnelContentField is the header by which a client announces that its tunnel carries cleartext HTTP:
// "http" for requests to the tunnel's host, "vhost" for requests with another Host, or "h2c" for HTTP/2
// that the server has to get as such.
const tunnelContentField = "x-outrider-tunnel"

// errIntercept means that the client begins a TLS handshake inside a tunnel that is intercepted.
var errIntercept = errors.New("the client begins TLS inside a tunnel")

// serveConnect is run for a CONNECT request. A tunnel that carries requests is not reported itself.
func (x *exchange) serveConnect() {
	x.reach(summary.Routing)
	t := x.listener.Outbound.Connect(x.destination)
	x.decision.Cluster = t.Cluster
	carriesRequests, err := x.establish(&t)
	switch {
	case err != nil:
		x.fail(err)
		x.report()
	case carriesRequests:
		x.dropUpstream()
		if x.tracker != nil {
			x.tracker.Abandon()
		}
		announced, _ := x.Header(tunnelContentField)
		toCluster := t.Inspect || t.Intercept != nil
		x.client.inside = &openTunnel{x.destination.Host, t.Intercept, toCluster && (announced == "http" || announced == "vhost")}
	default:
		x.becomeTunnel(tunnelIdle(x.policy))
	}
}

// establish confirms the tunnel, and reports whether it carries requests. If not, x.up is connected.
// Where that is certain, the client learns of a failed connection from the response.
func (x *exchange) establish(t *Tunnel) (carriesRequests bool, err error) {
	switch announced, _ := x.Header(tunnelContentField); {
	case announced == "http": // the router decides on each request, as if it had come in absolute form
		return true, x.confirmTunnel()
	case t.Fault != nil:
		return false, t.Fault
	case t.Intercept != nil:
		return true, x.confirmTunnel()
	case !t.Inspect && announced == "h2c": // Node loses SETTINGS that arrive together with the confirmation
		if err := x.confirmTunnel(); err != nil {
			return false, err
		}
		_ = x.awaitClient(x.settings.Limits.HeadTimeout) // a silent or closed tunnel ends like any other
		return false, x.connectOpaque()
	case !t.Inspect:
		if err := x.connectOpaque(); err != nil {
			return false, err
		}
		return false, x.confirmTunnel()
	}
	if err := x.confirmTunnel(); err != nil {
		return false, err
	}
	return x.inspect()
}

func (x *exchange) confirmTunnel() error {
	x.out = append(x.appendStatusLine(x.out[:0], http.StatusOK, []byte("Connection established")), "\r\n"...)
	x.summary.Status, x.responseStarted, x.respFrame = http.StatusOK, true, http1.Framing{}
	return x.flush()
}

// connectOpaque connects to a backend without the cluster's TLS, since the client brings its own.
func (x *exchange) connectOpaque() error {
	if x.settings.Capture != nil {
		x.beginTracking()
		x.trackDecision()
	}
	x.policy = x.decision.Cluster.Policy()
	if x.policy.PHP != nil {
		return noTunnelToPHP(x.decision.Cluster.Name())
	}
	if x.policy.TLS != nil {
		x.policy = new(*x.policy)
		x.policy.TLS, x.policy.Protocol = nil, cluster.HTTP1
	}
	return x.connectTunnel()
}

const (
	// greetingAfter is the silence of a client after which it may be waiting for the server to speak first.
	greetingAfter = 100 * time.Millisecond
	// lateClient is the time for which a tunnel without a backend stays open for a client of HTTP.
	lateClient = time.Second
)

// inspect reports whether a tunnel carries HTTP, and otherwise connects it. Silence decides nothing: a
// slow client of HTTP must not get past the router.
func (x *exchange) inspect() (isHTTP bool, err error) {
	if x.awaitClient(greetingAfter) == nil {
		if x.sendsHTTP() {
			return true, nil
		}
		return false, x.connectOpaque()
	}
	if err := x.connectOpaque(); err != nil {
		if x.awaitClient(lateClient) == nil && x.sendsHTTP() {
			return true, nil
		}
		return false, err
	}
	serverFirst, err := x.serverSpeaksFirst()
	return err == nil && !serverFirst && x.sendsHTTP(), err
}

// awaitClient returns nil if the client has sent something within a time.
func (x *exchange) awaitClient(limit time.Duration) error {
	if len(x.conn.Bytes()) > 0 {
		return nil
	}
	x.conn.SetReadLimit(limit)
	return x.conn.Fill(stream.TinyBuffer, nil)
}

// sendsHTTP reads from the client until it is clear whether it has begun a request.
func (x *exchange) sendsHTTP() bool {
	for {
		begun := x.conn.Bytes()
		likely, certain := http1.BeginsRequest(begun)
		if certain || len(begun) == 0 || len(begun) >= stream.SmallBuffer {
			return likely
		}
		x.conn.SetReadLimit(lateClient)
		if x.conn.Fill(stream.SmallBuffer, nil) != nil {
			return likely
		}
	}
}

// serverSpeaksFirst waits until one side has sent something or ended, and reports whether that was the
// backend. The SETTINGS with which a server of HTTP/2 begins do not count.
// It fails at the idle limit of the tunnel.
func (x *exchange) serverSpeaksFirst() (bool, error) {
	up, limit, spoke := x.up.conn, cmp.Or(tunnelIdle(x.policy), noIdleLimit), make(chan bool, 1)
	x.conn.KeepAlive()
	up.KeepAlive()
	up.SetReadLimit(noIdleLimit)
	x.server.loop.Go(func() {
		err := up.Fill(stream.TinyBuffer, nil)
		first := !errors.Is(err, stream.ErrStopped) && !http1.IsHTTP2Frame(up.Bytes())
		if first {
			x.conn.Stop()
		}
		spoke <- first
	})
	err := x.awaitClient(limit)
	up.Stop()
	first := <-spoke
	up.Continue()
	x.conn.Continue()
	if !first && errors.Is(err, stream.ErrTimeout) {
		return false, callIdle(limit)
	}
	return first && len(up.Bytes()) > 0, nil
}

// intercept ends TLS inside a tunnel, on another task.
func (s *Server) intercept(c *client) {
	c.headDue = 0
	conn, err := c.conn.ForHandshake()
	if err != nil {
		s.warnings.Warn("intercept", logrus.Fields{"reason": cause.Of(err, 0)}, "cannot intercept a tunnel because of a local problem")
		c.conn.Close()
		c.Gone()
		return
	}
	c.conn = conn
	s.startTLS(c)
}

// warnOfDistrust logs a failed handshake inside a tunnel. Clients that reject a certificate send
// various alerts, or just close the connection.
func (s *Server) warnOfDistrust(c *client, err error) {
	if errors.Is(err, stream.ErrStopped) {
		return
	}
	host, reason := c.inside.host.String(), cause.Of(err, s.settings.Load().Limits.HeadTimeout)
	s.clientWarnings.Warn("distrust "+host, logrus.Fields{"client": c.ip, "host": host, "reason": reason},
		"the app has ended the TLS handshake for an intercepted host, probably because it does not trust the sidecar's certificate; "+c.inside.intercept.Advice)
}
