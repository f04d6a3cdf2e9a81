package proxy

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/watchdog"
)

// requestIDSize is the length of a generated request id in characters.
const requestIDSize = 16

// maxRequestID is the maximum length of a received request id.
const maxRequestID = 128

// Request is a request as the client sent it, and what was read and written on the client's
// connection. Its exported methods are for a Router; all strings that they return are copies.
type Request struct {
	requestState
	routerCall

	// The router may still set these while copyFrom reads them.
	memo     atomic.Pointer[any] // The router owns it.
	dropsDot atomic.Bool         // It is set from DropFinalDot until the head is replaced.
}

// requestState holds all that a request keeps if its router gets stuck. copyFrom copies it as a whole, so a
// router may change it only after it has redeemed its ticket, as in Wait.
type requestState struct {
	// These say where the request has arrived. It keeps the settings that were in force then, even
	// over a reload. trusted is set if the client is a trusted proxy.
	server   *Server
	client   *client
	conn     *stream.Conn
	settings *Settings
	listener *ListenerSettings
	trusted  bool

	// The head is read into headBuf, which is borrowed, and parsed into req.
	head    []byte
	headBuf *stream.Buffer
	req     http1.Request
	id      [requestIDSize]byte // id holds the request id.
	hops    hops                // hops holds the Max-Forwards of an OPTIONS request.
	upgrade []byte              // upgrade holds the Upgrade protocols to forward, once the cluster is known.
	body    http1.Body          // body reads what is left of the request body.
	early   readBody            // This part of the body was read for the decision.

	// destination is zero unless the listener is a forward proxy.
	destination Destination

	// hasSideEffects is set once a subrequest of the router has been sent that is not safe to repeat.
	hasSideEffects bool

	// halfClosed is set once the client has closed its connection, or only its sending side.
	halfClosed bool

	// These report on the request.
	summary summary.Request // Every step adds to it, and summarise completes it.
	started time.Duration   // started is on the server's clock, and is set only if the request is observed, or a gRPC call.
	steps   steps           // steps holds the time at which each step began.
	span    Span            // span is nil unless the request is traced.
	tracker Capture         // tracker is nil without Settings.Capture.
}

// routerCall is the state of a call of the router. A stuck call keeps it, and the request goes on without it.
type routerCall struct {
	// A running Route call holds a ticket for the watched exchange. If the call is stuck, the
	// watchdog takes that exchange away from it, and the request is abandoned.
	ticket    watchdog.Ticket[exchange]
	abandoned bool
	watched   *exchange

	claims budget.Claims // claims holds the memory of large responses to subrequests.
	waited time.Duration // The router has waited this long for inputs.
	parsed int64         // ReserveParsed has taken this many bytes.
}

func (r *Request) releaseEarly() {
	if r.early.reserved > 0 {
		r.server.budget.Bodies.Release(r.early.reserved)
	}
	r.early = readBody{}
}

// reach records the beginning of a phase.
func (r *Request) reach(p summary.Phase) {
	r.summary.Phase = p
	if r.settings.Steps {
		r.steps.at[p] = r.server.clock()
	}
}

// InTime reports whether the decision of Route still counts. False means that Overdue
// has decided in its place; after true it cannot happen any more. A Router calls it
// before it counts or reports a decision.
func (r *Request) InTime() bool { return r.inTime() }

// BeforeLongCall has to be called when Route is going to compute for long, so that another processor can
// serve other connections meanwhile. The time that this takes does not count for Router.Limit.
func (r *Request) BeforeLongCall() {
	processors := r.server.options.Processors
	if processors.RaiseSoon(); processors.HasOne() {
		_ = r.Wait(func() error { // InTime tells if the call is late
			processors.Raise()
			return nil
		})
	}
}

// Method returns the method as received.
func (r *Request) Method() string {
	switch m := r.req.Method.Of(r.head); string(m) {
	case "GET":
		return "GET"
	case "POST":
		return "POST"
	case "PUT":
		return "PUT"
	case "HEAD":
		return "HEAD"
	case "DELETE":
		return "DELETE"
	default:
		return string(m)
	}
}

// Path returns the path as received: still percent-encoded, without the query.
func (r *Request) Path() string { return string(r.path()) }

// HasPathPrefix reports whether Path begins with prefix, without allocating.
func (r *Request) HasPathPrefix(prefix string) bool {
	p := r.path()
	return len(p) >= len(prefix) && string(p[:len(prefix)]) == prefix
}

// RawQuery returns the query without the '?'.
func (r *Request) RawQuery() string { return string(r.req.Query.Of(r.head)) }

// Host returns the requested host in lower case, without the port.
func (r *Request) Host() string {
	if r.destination.Form != 0 {
		return r.destination.Hostname()
	}
	host := r.req.Authority.Of(r.head)
	if i := slices.Index(host, ']'); i > 0 {
		host = host[:i+1]
	} else if i := slices.Index(host, ':'); i >= 0 {
		host = host[:i]
	}
	return strings.ToLower(string(host))
}

// Scheme returns "http" or "https": from the X-Forwarded-Proto of a trusted client,
// otherwise that of the client's connection. A call to a forward proxy has its own.
func (r *Request) Scheme() string {
	if r.destination.Form.Secure() {
		return "https"
	}
	if r.trusted && r.listener.Forwarded != Replace {
		if scheme := r.forwardedScheme(); scheme != "" {
			return scheme
		}
	}
	return r.client.scheme()
}

// TLS returns the TLS parameters of the client's connection; nil if it is cleartext.
func (r *Request) TLS() *TLS { return r.client.tls }

// IP returns the client's address. If the connection comes from a trusted proxy, it is
// the last address in X-Forwarded-For that does not belong to a trusted proxy.
func (r *Request) IP() string {
	c := r.client
	if !r.trusted || r.listener.Forwarded == Replace {
		return c.ip
	}
	list, ok := r.Header("x-forwarded-for")
	if !ok {
		return c.ip
	}
	ip := c.ip
	hops := strings.Split(list, ",")
	for _, hop := range slices.Backward(hops) {
		addr, ok := parseHop(strings.TrimSpace(hop))
		if !ok {
			break
		}
		ip = addr.String()
		if !r.settings.trusts(addr) {
			break
		}
	}
	return ip
}

// parseHop parses one address of X-Forwarded-For. Some proxies add a port, or brackets
// around IPv6.
func parseHop(hop string) (netip.Addr, bool) {
	addr, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(hop, "["), "]"))
	if err != nil {
		withPort, err := netip.ParseAddrPort(hop)
		if err != nil {
			return addr, false
		}
		addr = withPort.Addr()
	}
	return addr.Unmap().WithZone(""), true
}

// ID returns the request id.
func (r *Request) ID() string { return string(r.requestID()) }

// hasID reports whether the request has an id, which one with an invalid head has not.
func (r *Request) hasID() bool { return len(r.head) > 0 }

// AppendID appends the request id, without allocating a string.
func (r *Request) AppendID(to []byte) []byte { return append(to, r.requestID()...) }

// UID returns a random number that distinguishes the request from others with the same id. It derives
// from the generated id, which every request has.
func (r *Request) UID() uint64 {
	const odd = 0x9e3779b97f4a7c15 // spreads the first half over all bits
	return binary.LittleEndian.Uint64(r.id[:8])*odd + binary.LittleEndian.Uint64(r.id[8:])
}

// Listener returns the name of the listener that accepted the connection.
func (r *Request) Listener() string { return r.listener.Name }

// Header returns the value of a field by its name in any case. Repeated fields are joined
// by ", ", and Cookie by "; ".
func (r *Request) Header(name string) (string, bool) {
	var found []byte
	n := 0
	for _, f := range r.req.Fields {
		if !http1.EqualFold(f.Name.Of(r.head), name) {
			continue
		}
		if n++; n == 1 {
			found = f.Value.Of(r.head)
			continue
		}
		separator := ", "
		if f.ID == http1.Cookie {
			separator = "; "
		}
		found = append(append(slices.Clip(found), separator...), f.Value.Of(r.head)...)
	}
	return string(found), n > 0
}

// HeaderNames returns the names of all fields in lower case, without duplicates.
func (r *Request) HeaderNames() []string {
	var names []string
	for _, f := range r.req.Fields {
		name := strings.ToLower(string(f.Name.Of(r.head)))
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// MayHaveUnderscores reports whether the name of a field has an underscore.
func (r *Request) MayHaveUnderscores() bool {
	for i := range r.req.Fields {
		if f := &r.req.Fields[i]; f.ID == http1.Other && bytes.IndexByte(f.Name.Of(r.head), '_') >= 0 {
			return true
		}
	}
	return false
}

// path returns the path that is forwarded. An absolute-form target may have none, which
// means the root (RFC 9112, 3.2.1) or, for OPTIONS, the asterisk (3.2.4).
func (r *Request) path() []byte {
	if p := r.req.Path.Of(r.head); len(p) > 0 {
		return p
	}
	if string(r.req.Method.Of(r.head)) == "OPTIONS" && !r.req.HasQuery {
		return asterisk[:]
	}
	return root[:]
}

//nolint:gochecknoglobals // immutable
var root, asterisk = [1]byte{'/'}, [1]byte{'*'}

func (r *Request) makeID() {
	const digits = "0123456789abcdef"
	n := rand.Uint64()
	for i := range r.id {
		r.id[i] = digits[n&15]
		n >>= 4
	}
}

// requestID returns the client's X-Request-Id if it is usable, otherwise a generated one. The
// id makes no decision; teams find requests by it in the logs of several services.
func (r *Request) requestID() []byte {
	if v, ok := r.req.Lookup(r.head, http1.XRequestID); ok && len(v) > 0 && len(v) <= maxRequestID && visible(v) {
		return v
	}
	return r.id[:]
}

// visible reports whether b consists of visible ASCII characters.
func visible(b []byte) bool {
	for _, c := range b {
		if c <= ' ' || c >= 0x7f {
			return false
		}
	}
	return true
}

// ambiguous reports whether servers are known to interpret a path differently: dot
// segments (some servers remove path parameters first), empty segments, backslashes,
// encoded dots, slashes, backslashes and NULs, and invalid escapes.
func ambiguous(path []byte) bool {
	p := strings.ToLower(string(path))
	for _, trick := range []string{"//", "\\", "%2f", "%5c", "%2e", "%00", ";/"} {
		if strings.Contains(p, trick) {
			return true
		}
	}
	for segment := range strings.SplitSeq(p, "/") {
		if name, _, _ := strings.Cut(segment, ";"); name == "." || name == ".." || name == "" && segment != "" {
			return true
		}
	}
	_, err := url.PathUnescape(p)
	return err != nil
}

// appendMaxForwards appends the decremented Max-Forwards of an OPTIONS request.
func (r *Request) appendMaxForwards(dst []byte) []byte {
	if !r.hops.counted {
		return dst
	}
	dst = append(dst, "Max-Forwards: "...)
	dst = strconv.AppendUint(dst, r.hops.left-1, 10)
	return append(dst, "\r\n"...)
}

// acceptsTrailers reports whether the client accepts trailer fields (RFC 9110, 10.1.4).
func (r *Request) acceptsTrailers() bool {
	if r.req.Minor == 0 {
		return false // its response cannot be chunked
	}
	for _, f := range r.req.Fields {
		if f.ID != http1.TE {
			continue
		}
		for token := range http1.Tokens(f.Value.Of(r.head)) {
			if http1.EqualFold(token, "trailers") {
				return true
			}
		}
	}
	return false
}

// isGRPC reports whether the request is a gRPC call
// (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md). gRPC-Web, which
// works over HTTP/1.1, does not count.
func (r *Request) isGRPC() bool {
	return r.client != nil && r.client.stream != nil && r.hasGRPCHead()
}

// hasGRPCHead reports whether the request has the method and the content type of a call. The type alone must not
// count: a gateway passes a visitor's headers to a login service, and a refused call has the status 200.
func (r *Request) hasGRPCHead() bool {
	if string(r.req.Method.Of(r.head)) != "POST" {
		return false
	}
	for _, f := range r.req.Fields {
		if f.ID == http1.Other && http1.EqualFold(f.Name.Of(r.head), "content-type") {
			rest, is := bytes.CutPrefix(f.Value.Of(r.head), []byte("application/grpc"))
			return is && (len(rest) == 0 || rest[0] == '+' || rest[0] == ';')
		}
	}
	return false
}

// clientTarget returns the path and the query as the client has sent them.
func (r *Request) clientTarget() string {
	if !r.req.HasQuery {
		return r.Path()
	}
	return r.Path() + "?" + r.RawQuery()
}

// checkAgents are the beginnings of the User-Agent of health checks: those of this program,
// Kubernetes, the load balancers of AWS, Google and Azure, Route 53, Envoy and Consul.
//
//nolint:gochecknoglobals // immutable table
var checkAgents = []string{
	"outrider-check", "kube-probe/", "ELB-HealthChecker/", "GoogleHC/", "Load Balancer Agent", "Edge Health Probe",
	"Amazon-Route53-Health-Check-Service", "Envoy/HC", "Consul Health Check",
}

// GRPCHealthPath is the path of health checks by gRPC.
const GRPCHealthPath = "/grpc.health.v1.Health/Check"

// DeclaresHealthCheck reports whether the request identifies itself as a health check, by its
// User-Agent or its gRPC method. Any client can do that, so it must grant nothing.
func (r *Request) DeclaresHealthCheck() bool {
	agent := r.otherField("user-agent")
	for _, known := range checkAgents {
		if len(agent) >= len(known) && agent[0] == known[0] && string(agent[:len(known)]) == known {
			return true
		}
	}
	return string(r.path()) == GRPCHealthPath
}

// IsGRPCHealthCheck reports whether the request is a gRPC call of GRPCHealthPath.
func (r *Request) IsGRPCHealthCheck() bool { return string(r.path()) == GRPCHealthPath && r.isGRPC() }

// IsHealthCheck reports whether the request is probably a health check: it declares itself as one,
// or reads one of Settings.CheckPaths. A call of the app is none.
func (r *Request) IsHealthCheck() bool {
	if r.destination.Form != 0 {
		return false
	}
	path := r.path()
	if !slices.ContainsFunc(r.settings.CheckPaths, func(known string) bool { return string(path) == known }) {
		return r.DeclaresHealthCheck()
	}
	switch string(r.req.Method.Of(r.head)) {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return true
	}
	return r.DeclaresHealthCheck()
}
