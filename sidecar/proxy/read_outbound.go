package proxy

import (
	"bytes"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/base/hostlist"
	"outrider/sidecar/internal/wire/http1"
)

// Outbound makes a listener a forward proxy: it takes requests in absolute form and CONNECT. Its Router
// decides by Request.Destination.
type Outbound struct {
	// Clients lists the networks that may call; nil permits all.
	Clients []netip.Prefix
	// RoutesByPath is set if the Router may look at paths, so that Settings.RefuseAmbiguousPaths applies.
	RoutesByPath bool
	// Connect decides on a CONNECT request, which the Router does not see. It is called on the exchange's task.
	Connect func(Destination) Tunnel
}

// Destination holds the host that the client of a forward proxy calls.
type Destination struct {
	hostlist.Host
	Form CallForm
	// Rooted is set if the name ended in a dot, which keeps a resolver from trying its search domains.
	Rooted bool
}

// CallForm says how a client has named its destination.
type CallForm uint8

// The forms of a call.
const (
	CallHTTP        CallForm = iota + 1 // http:// in absolute form, or cleartext inside a tunnel
	CallHTTPS                           // https:// in absolute form
	CallIntercepted                     // inside a tunnel whose TLS the proxy has ended
	CallTunnel                          // CONNECT, for bytes that pass unchanged
	CallByPath                          // /name/path at the listener itself; name can only be a cluster
)

// Secure reports whether the client has asked for HTTPS.
func (f CallForm) Secure() bool { return f == CallHTTPS || f == CallIntercepted }

// Destination returns the zero value unless the listener is a forward proxy.
func (r *Request) Destination() Destination { return r.destination }

// acceptsConnect reports whether the request may open a tunnel.
func (r *Request) acceptsConnect() bool {
	c := r.client
	return r.listener.Outbound != nil && c.inside == nil && c.stream == nil && !c.inMemory
}

// checkOutbound checks a request to a forward proxy, and finds its destination.
func (r *Request) checkOutbound(o *Outbound) error {
	r.trusted = false // forwarding fields describe the app's visitor, not this call
	if r.client.inMemory {
		return nil
	}
	if o.Clients != nil && !slices.ContainsFunc(o.Clients, func(p netip.Prefix) bool { return p.Contains(r.client.addr) }) {
		return &Fault{
			Status: http.StatusForbidden, Type: "http_request_denied", CloseClient: true,
			Detail: "the client " + r.client.ip + " may not use this proxy (outbound.clients)",
		}
	}
	if inside := r.client.inside; inside != nil {
		return r.checkInside(inside)
	}
	if err := r.dropProxyCredentials(); err != nil {
		return err
	}
	form, port := CallHTTP, uint16(hostlist.HTTPPort)
	switch {
	case r.req.Form == http1.HostPort:
		form, r.req.Close = CallTunnel, true // after a refusal, what follows is no request
	case r.req.Secure:
		form, port = CallHTTPS, hostlist.HTTPSPort
	}
	authority := string(r.req.Authority.Of(r.head))
	host, err := hostlist.ParseHost(authority, port)
	switch {
	case err != nil:
		return invalidHost(err)
	case r.req.Form == http1.Origin, r.req.Form == http1.Asterisk, form == CallHTTP && r.isOwnAddress(host):
		return r.rewriteByPath(host)
	}
	r.destination = Destination{Host: host, Form: form, Rooted: hostlist.IsRooted(authority)}
	return nil
}

func invalidHost(err error) *Fault {
	return &Fault{Status: http.StatusBadRequest, Type: "http_request_error", Detail: "invalid host: " + err.Error()}
}

// checkInside checks that a request inside a tunnel is for the tunnel's host. Otherwise credentials
// that the router adds for one host could reach another one on the same servers.
func (r *Request) checkInside(inside *openTunnel) error {
	tunnel := inside.host
	switch host, err := hostlist.ParseHost(string(r.req.Authority.Of(r.head)), tunnel.Port); {
	case err == nil && host == tunnel:
	case inside.anyHost && r.req.Form == http1.Origin && r.client.stream == nil:
		origin := "http://" + strings.TrimSuffix(tunnel.String(), ":80")
		if err := r.parseAgain(slices.Concat(r.head[:r.req.Target.Start], []byte(origin), r.head[r.req.Target.Start:])); err != nil {
			return err
		}
	default:
		return &Fault{
			Status: http.StatusMisdirectedRequest, Type: "http_request_denied",
			Detail: fmt.Sprintf("this tunnel leads to %s, and the request has another Host or none; open a tunnel for each host", tunnel),
		}
	}
	r.destination = Destination{Host: tunnel, Form: CallHTTP}
	switch {
	case r.client.tls != nil:
		r.destination.Form = CallIntercepted
	case r.req.Secure && r.client.stream == nil:
		r.destination.Form = CallHTTPS
	}
	return nil
}

// dropProxyCredentials removes Proxy-Authorization, which is for this hop only (RFC 9110, 11.7.2).
func (r *Request) dropProxyCredentials() error {
	const name = "proxy-authorization"
	if !slices.ContainsFunc(r.req.Fields, func(f http1.Field) bool { return http1.EqualFold(f.Name.Of(r.head), name) }) {
		return nil
	}
	head := bytes.Clone(r.head[:r.req.Fields[0].Name.Start])
	for i, f := range r.req.Fields {
		if !http1.EqualFold(f.Name.Of(r.head), name) {
			head = append(head, r.req.Line(r.head, i)...)
		}
	}
	return r.parseAgain(append(head, "\r\n"...))
}

// isOwnAddress reports whether a host is the loopback address that the client is connected to.
func (r *Request) isOwnAddress(host hostlist.Host) bool {
	if !host.IsLoopback() {
		return false
	}
	local := r.conn.Local()
	return host.Port == local.Port() && (host.Name == "localhost" || host.Name == local.Addr().String())
}

// rewriteByPath turns a request for /orders/x into one for http://orders/x.
func (r *Request) rewriteByPath(called hostlist.Host) error {
	if r.mayComeFromWebPage(called) {
		return &Fault{
			Status: http.StatusForbidden, Type: "http_request_denied",
			Detail: "requests with Origin, Sec-Fetch-Site or a foreign Host may come from a web page, and cannot call a cluster by path; use this listener as a proxy",
		}
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(r.Path(), "/"), "/")
	host, err := hostlist.ParseHost(name, hostlist.HTTPPort)
	if err != nil || strings.Contains(name, ":") {
		return &Fault{
			Status: http.StatusNotFound, Type: "destination_not_found",
			Detail: "this is the outbound listener: use it as a proxy, or begin the path with a cluster, as in /orders/x",
		}
	}
	r.destination = Destination{Host: host, Form: CallByPath}
	return r.parseAgain(slices.Concat(r.head[:r.req.Target.Start], []byte("http:/"), r.head[r.req.Path.Start:]))
}

// mayComeFromWebPage reports whether a browser may have sent the request. A page that has pointed its
// own name at this listener sends no Origin, but that name has a dot.
func (r *Request) mayComeFromWebPage(called hostlist.Host) bool {
	_, isAddr := called.Addr()
	_, hasOrigin := r.Header("origin")
	_, hasSite := r.Header("sec-fetch-site")
	return hasOrigin || hasSite || !isAddr && strings.Contains(called.Name, ".")
}

// namesDestination reports whether the value of a Host field means what the client has called. The
// client's own spelling is forwarded then, since it may have signed it.
func (r *Request) namesDestination(authority string) bool {
	if r.destination.Form == 0 {
		return false
	}
	host, err := hostlist.ParseHost(authority, hostlist.HTTPSPort)
	return err == nil && host == r.destination.Host
}

// isTransparent reports whether the request is forwarded without fields of the proxy.
func (x *routed) isTransparent() bool {
	remote := x.remote()
	return remote != nil && remote.Transparent
}

// remote returns nil if the cluster of the decision has ordinary backends.
func (x *routed) remote() *cluster.Remote {
	if x.destination.Form == 0 {
		return nil
	}
	return x.decision.Cluster.Remote()
}

// appendTransparentHead is appendRequestHead for a host that is no cluster, up to the edits.
func (x *routed) appendTransparentHead(dst []byte) []byte {
	remote := x.remote()
	dst = append(append(dst, x.req.Method.Of(x.head)...), ' ')
	if remote.ToProxy {
		dst = append(append(dst, "http://"...), strings.TrimSuffix(remote.Host, ":80")...)
	}
	if !remote.ToProxy || x.path()[0] == '/' { // OPTIONS * has no path in absolute form
		dst = x.appendTarget(dst)
	}
	dst = append(x.appendHost(append(dst, " HTTP/1.1\r\nHost: "...)), "\r\n"...)
	dst = x.appendFields(dst, &x.req.Head, x.head, x.decision.RequestHeaders, x.dropsTransparentField)
	if remote.ProxyAuthorization != "" {
		dst = append(append(append(dst, "Proxy-Authorization: "...), remote.ProxyAuthorization...), "\r\n"...)
	}
	return x.appendMaxForwards(x.appendCookies(dst))
}

func (r *Request) dropsTransparentField(id http1.FieldID, nominated bool) bool {
	if id == http1.XRequestID || id == http1.Alias {
		return nominated
	}
	return id != http1.XOutriderVia && r.dropsRequestField(id, nominated)
}
