package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/spool"
)

// Settings can be replaced while a Server runs. Each exchange uses the settings that
// were current when it began.
type Settings struct {
	// Name identifies this sidecar in X-Outrider-Via and Via. It must be a token and
	// unique: a request that already carries it has come back in a loop.
	Name string
	// PublicName identifies this sidecar to clients, in Proxy-Status and in error messages. It
	// must be a token; "" means Name.
	PublicName string
	// Via adds a Via field to requests.
	Via    bool
	Limits Limits

	// Trusted lists the clients whose forwarding fields are kept, see Forwarded.
	Trusted []netip.Prefix
	// AlsoTrusts reports whether a client outside Trusted is trusted. It may be nil. It is called once per
	// connection and setting change, and must not block.
	AlsoTrusts func(netip.Addr) bool
	// TrustsUnix also trusts the clients on Unix domain sockets.
	TrustsUnix bool
	// RemovePeer removes X-Outrider-Peer from all requests that arrive.
	RemovePeer bool
	// RefuseAmbiguousPaths responds with 400 to paths that two servers could interpret
	// differently.
	RefuseAmbiguousPaths bool

	// OnDone is called after each exchange, on its task, and must not block. The request and
	// its summary are valid until it returns. Without OnDone and Trace nothing is measured.
	OnDone func(*Request, *summary.Request)
	// OnWait is called when a request has waited for a second, and returns the function that is called when the wait
	// ends; it has succeeded if a backend responded with a status below 500, or became usable. Neither may block.
	// OnWait may be nil.
	OnWait func(summary.Wait) (ended func(succeeded bool))
	// CheckPaths are the paths of health checks, see Request.IsHealthCheck.
	CheckPaths []string
	// Hide returns a path, a query with its "?", or both, without secrets, for summaries and logs. It may be nil.
	Hide func(target string) string
	// HideRewritten hides the router's own secrets in a target that it has set, before Hide. It may be nil.
	HideRewritten func(target string) string
	// Capture is called for each valid request before it is routed, and for each connection of a TCP listener. It
	// must not block, and may be nil.
	Capture func(*Request) Capture
	// Steps measures the duration of each step for OnDone and Trace.
	Steps bool

	// Trace starts a span for a request with the given traceparent and tracestate. It may be nil, and must not
	// block.
	Trace func(method, traceparent, tracestate string) Span
	// TraceCall, unless it is nil, takes the place of Trace for a call of the app. It may return nil.
	TraceCall func(host, method, traceparent, tracestate string) Span

	// MayExplain reports whether a client that sends X-Outrider-Explain with this value may see the routing
	// decision. It may be nil. The field is never forwarded. It must not block.
	MayExplain func(value []byte) bool
	// ServerTiming adds the durations of the steps to each final response (W3C
	// Server-Timing). It needs Steps.
	ServerTiming bool
}

// Limits restrict what clients can use of a Server.
type Limits struct {
	// Connections limits the open client connections. One more replaces a connection that waits for a
	// request, or gets a 503.
	Connections int
	// Memory limits the bytes of buffers, unless it is 0. Without room, a new exchange waits up to
	// HeadTimeout, and then gets a 503.
	Memory int64

	Head           int           // Head limits the bytes in a request head.
	Fields         int           // Fields limits the fields in a request head.
	ResponseHead   int           // ResponseHead limits the bytes in a response head.
	ResponseFields int           // ResponseFields limits the fields in a response head.
	HeadTimeout    time.Duration // HeadTimeout runs from the first byte of a head to its last.
	ClientIdle     time.Duration // ClientIdle runs between two exchanges.
	HalfClose      time.Duration // HalfClose runs from the client's FIN or reset to a connection, and to the start of the response.
	HalfClosePause time.Duration // After the client's FIN, a response that has begun may pause this long.
	Streams        int           // A client may open this many streams at a time on a new HTTP/2 connection; 0 means 100.
	Body           int64         // This many bytes of a request body are kept for another decision; see Decision.React.
	Unsent         int64         // The kernel may hold this many bytes for clients that have left; 0 means any number.

	// Disk limits the bytes of all buffered bodies that do not fit in memory, and are kept in the
	// directory DiskDir. With 0, none is kept there.
	Disk    int64
	DiskDir string
	// DiskPause replaces a shorter HeadTimeout between two parts of a body on the disk, while there is room.
	DiskPause time.Duration
	// Temporary takes the place of Disk and DiskDir if Disk is 0, but only for responses, and for backends that need a whole body.
	Temporary spool.Space
}

// space returns where bodies are kept that do not fit in memory.
func (l *Limits) space() spool.Space {
	if l.Disk > 0 {
		return spool.Space{Dir: l.DiskDir, Size: l.Disk}
	}
	return l.Temporary
}

func (l Limits) head() http1.Limits { return http1.Limits{Head: l.Head, Fields: l.Fields} }

// responseHead returns the limits for response heads, which are never below those for requests.
func (l Limits) responseHead() http1.Limits {
	return http1.Limits{Head: max(l.ResponseHead, l.Head), Fields: max(l.ResponseFields, l.Fields)}
}

// withLimit adds the limit that a head exceeds to the error, with its key in the configuration.
// Other errors are returned unchanged. keys is what the names of both keys begin with.
func withLimit(err error, l http1.Limits, keys string) error {
	broken, ok := errors.AsType[*http1.Error](err)
	if !ok {
		return err
	}
	var limit string
	switch broken {
	case http1.ErrHeadTooLarge, http1.ErrTargetTooLong:
		limit = fmt.Sprintf("%shead: %d bytes", keys, l.Head)
	case http1.ErrTooMany:
		limit = fmt.Sprintf("%sfields: %d", keys, l.Fields)
	default:
		return err
	}
	named := *broken
	named.Reason += " (" + limit + ")"
	return &named
}

// Set replaces the settings. The caller must not change them afterwards.
func (s *Server) Set(settings *Settings) {
	s.budget.SetLimit(settings.Limits.Memory, settings.Limits.HeadTimeout)
	s.gzipCache.SetLimit(settings.Limits.gzipCacheSize())
	silent := *settings
	silent.OnDone, silent.Capture, silent.Trace, silent.MayExplain, silent.Steps, silent.ServerTiming = nil, nil, nil, nil, false, false
	silent.OnWait = nil
	s.silent.Store(&silent)
	s.settings.Store(settings)
}

// observed reports whether requests need a summary.
func (s *Settings) observed() bool { return s.OnDone != nil || s.OnWait != nil || s.Trace != nil }

// trusts reports whether the forwarding fields of a client are kept.
func (s *Settings) trusts(addr netip.Addr) bool {
	for _, p := range s.Trusted {
		if p.Contains(addr) {
			return true
		}
	}
	return s.AlsoTrusts != nil && s.AlsoTrusts(addr)
}

func (s *Settings) publicName() string { return cmp.Or(s.PublicName, s.Name) }
