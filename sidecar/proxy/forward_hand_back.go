package proxy

import (
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/dispatch"
	"outrider/sidecar/proxy/internal/replay"
)

// handedBackField marks the error of a sidecar whose app is down and has not seen the request. The sidecar in front
// tries another backend, and never forwards the field.
//
// An app or a proxy may relay such an error with all its fields, after it has acted on the request. So the value
// stands for the connection, and only the sidecar at its other end takes it as proof.
const handedBackField = "X-Outrider-Handed-Back"

// mustStay is the value of handedBackField for a request whose script has sent a subrequest that is not safe to repeat.
const mustStay = "stay"

// errAppDown is the failure of a backend that has handed a request back.
const errAppDown = appError("its app is down")

// handBack lets a sidecar in front try another replica if this one's app is down and has not seen the request. It
// refuses the stream of a call between services, and reports whether it did. Other requests get the fault with a mark.
func (x *exchange) handBack(fault *Fault) bool {
	if !x.missedApp(fault) {
		return false
	}
	if x.client.peer != nil && x.client.stream != nil && !x.hasSideEffects {
		x.client.stream.Refuse()
		x.summary.Status, x.ending = fault.Status, noAnswer
		return true
	}
	if x.passedSidecar() {
		mark := mustStay
		if !x.hasSideEffects {
			mark = connectionMark(x.conn.Remote(), x.conn.Local())
		}
		x.decision.ResponseHeaders = append(slices.Clip(x.decision.ResponseHeaders), HeaderEdit{Name: handedBackField, Values: []string{mark}})
	}
	return false
}

// missedApp reports whether the fault says that the app is down, and no backend has seen the request.
func (x *exchange) missedApp(fault *Fault) bool { return !x.dispatched && x.appIsDown(fault) }

// connectionMark returns the value of handedBackField for a connection. It needs both ends, because a host uses
// one port for connections to several servers.
func connectionMark(client, server netip.AddrPort) string {
	plain := func(a netip.AddrPort) string {
		return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port()).String()
	}
	return strconv.FormatUint(cluster.KeyOf(plain(client)+" "+plain(server)), 16)
}

// takeHandBack returns what the backend's response allows if it hands the request back, and notes that for
// further requests.
func (x *forwarding) takeHandBack(b *cluster.Backend) dispatch.HandBack {
	how := x.readHandBack()
	x.up.pool.handBack.note(how, x.server.loop)
	if how != dispatch.NotHandedBack {
		b.Counters().HandedBack.Add(1)
		x.server.warn("the app behind a backend's sidecar is down; its requests move to other backends if that is safe, and with an HTTP check it would get none", b, errAppDown)
	}
	return how
}

func (x *forwarding) readHandBack() dispatch.HandBack {
	mark, found := x.resp.Lookup(x.responseHead(), http1.XOutriderHandedBack)
	if !found || x.policy.Sidecars || x.up.backend.Remote() != nil {
		return dispatch.NotHandedBack
	}
	switch local := x.up.conn.Local(); {
	case x.resp.Status != http.StatusBadGateway && x.resp.Status != http.StatusServiceUnavailable && !x.isUnavailable():
		return dispatch.NotHandedBack
	case string(mark) == mustStay:
		return dispatch.MustStay
	case local.IsValid() && string(mark) == connectionMark(local, x.up.conn.Remote()):
		return dispatch.Proven
	}
	return dispatch.Unproven
}

// handBackMemory is the time for which requests that could not move avoid a backend that has handed one back.
// The others keep trying it, and any other response ends that time.
const handBackMemory = 10 * time.Second

// lastHandBack remembers whether the last response of a backend has handed the request back.
type lastHandBack struct {
	how   atomic.Uint32 // how holds a dispatch.HandBack.
	until atomic.Int64  // The memory ends at this time, on the loop's clock in nanoseconds.
}

func (h *lastHandBack) note(how dispatch.HandBack, loop *stream.Loop) {
	if how != dispatch.NotHandedBack {
		h.until.Store(int64(loop.Now() + handBackMemory))
	}
	if h.how.Load() != uint32(how) { // most calls change nothing, and a load is cheaper
		h.how.Store(uint32(how))
	}
}

// strands reports whether the backend would probably hand the request back, and it could not move then.
func (h *lastHandBack) strands(r *Request, now time.Duration) bool {
	how := dispatch.HandBack(h.how.Load())
	if how == dispatch.NotHandedBack || int64(now) >= h.until.Load() {
		return false
	}
	return !how.Moves(r.req.Idempotent(r.head)) || r.mayOutgrowReplay()
}

// mayOutgrowReplay reports whether the request may be too long to be sent again. Most gRPC calls are short, although
// they state no length.
func (r *Request) mayOutgrowReplay() bool {
	switch body := r.req.Body(); body.Kind {
	case http1.None:
		return false
	case http1.Length:
		return body.Length+int64(len(r.head)) > replay.Free
	}
	return !r.isGRPC()
}

// appIsDown reports whether the fault says that the sidecar's own app is down.
func (x *exchange) appIsDown(fault *Fault) bool {
	d := &x.decision
	if d.Cluster == nil || d.Cluster != x.listener.App || d.Fault != nil || d.Inject != nil {
		return false
	}
	return fault.Type == "destination_unavailable" || fault.Type == "connection_refused"
}

// dismissClient asks a client that gets the error for a dead app to close its connection. Without a sidecar the app's
// death would close it, and a balancer such as a Kubernetes Service moves only new connections.
//
// Other sidecars move their requests themselves. Of the clients of HTTP/2, only those of gRPC are known to keep their
// other requests at a GOAWAY.
func (x *exchange) dismissClient(fault *Fault) {
	switch {
	case !x.appIsDown(fault), x.client.inMemory, x.client.peer != nil, x.passedSidecar():
	case x.client.stream == nil:
		fault.CloseClient = true
	case x.isGRPC():
		x.client.stream.carrier.session.GoAway()
	}
}

// passedSidecar reports whether the request says that another sidecar has forwarded it.
func (r *Request) passedSidecar() bool {
	_, found := r.req.Lookup(r.head, http1.XOutriderVia)
	return found
}

// appFailureField marks the response that a replica's sidecar makes when its app has failed. The calling
// sidecar counts that failure against the replica. It also removes the field: an app that passes
// responses on would otherwise be blamed for the services that it calls.
const appFailureField = "X-Outrider-App-Failure"

// The values of appFailureField.
const (
	appTimeout = "timeout"
	appReset   = "reset"
)

// markAppFailure adds appFailureField to the fault for a calling sidecar, if f counts against the app.
func (x *forwarding) markAppFailure(fault *Fault, f dispatch.Failure) {
	if x.client.peer == nil || x.decision.Cluster != x.listener.App || countsAs(f) == NoFailure {
		return
	}
	value := appReset
	if f.Reason == dispatch.ResponseTimeout || f.Reason == dispatch.ConnectTimeout {
		value = appTimeout
	}
	fault.Header = append(fault.Header, [2]string{appFailureField, value})
}

// appFailure returns the field that markAppFailure has added; nil if there is none.
func (f *Fault) appFailure() [][2]string {
	for _, field := range f.Header {
		if field[0] == appFailureField {
			return [][2]string{field}
		}
	}
	return nil
}

// takeAppFailure returns the failure that the response of a replica reports for its app, and keeps the
// report from the client.
func (x *forwarding) takeAppFailure() (dispatch.Reason, error) {
	if !x.policy.Sidecars {
		return dispatch.NoFailure, nil
	}
	head := x.responseHead()
	for _, f := range x.resp.Fields {
		if !http1.EqualFold(f.Name.Of(head), appFailureField) {
			continue
		}
		x.up.hidesFailure = true
		x.decision.ResponseHeaders = append(slices.Clip(x.decision.ResponseHeaders), HeaderEdit{Name: appFailureField})
		if string(f.Value.Of(head)) == appTimeout {
			return dispatch.ResponseTimeout, appError("timeout of its app")
		}
		return dispatch.Truncated, appError("no response from its app")
	}
	return dispatch.NoFailure, nil
}

// appError is the failure of a replica's app.
type appError string

func (e appError) Error() string { return string(e) }

// Cause names the error for package cause.
func (e appError) Cause() string { return string(e) }
