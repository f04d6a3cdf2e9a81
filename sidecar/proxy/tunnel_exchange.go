package proxy

import (
	"bytes"
	"fmt"
	"sync"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
)

// tunnelExchange is the exchange of a tunnel. Thousands of tunnels may stay open for hours, so it is packed to a
// quarter of its size until the tunnel breaks, ends, or gets an injection.
type tunnelExchange struct {
	once   sync.Once
	packed *packedExchange
	x      *exchange
}

// exchange unpacks the exchange. Any goroutine may call it.
func (t *tunnelExchange) exchange() *exchange {
	t.once.Do(func() { t.x, t.packed = t.packed.unpack(), nil })
	return t.x
}

// packedExchange has what the end of a tunnel needs of its exchange.
type packedExchange struct {
	client            *client
	settings          *Settings
	listener          *ListenerSettings
	trusted, selfCall bool
	head              []byte
	id                [requestIDSize]byte
	destination       Destination

	decision Decision
	policy   *cluster.Policy
	up       upstream

	course  summary.Course
	traceID []byte
	started time.Duration
	steps   steps
	span    Span
	tracker Capture
}

// pack releases the exchange, and returns what its tunnel keeps.
func (x *exchange) pack() *packedExchange {
	p := &packedExchange{
		client: x.client, settings: x.settings, listener: x.listener, trusted: x.trusted, selfCall: x.selfCall,
		head: x.headForReport(), id: x.id, destination: x.destination,
		decision: x.decision, policy: x.policy, up: x.up,
		course: x.summary.Course, traceID: bytes.Clone(x.summary.TraceID), started: x.started, steps: x.steps, span: x.span, tracker: x.tracker,
	}
	x.selfCall, x.summary.Failed = false, nil
	x.release()
	return p
}

// headForReport returns a copy of the head without its cookies, which are often most of it, and which no report reads.
func (r *Request) headForReport() []byte {
	var head []byte
	from := uint32(0)
	for _, f := range r.req.Fields {
		if f.ID == http1.Cookie {
			head = append(head, r.head[from:f.Name.Start]...)
			from = f.Value.End + uint32(bytes.IndexByte(r.head[f.Value.End:], '\n')) + 1
		}
	}
	return bytes.Join([][]byte{head, r.head[from:]}, nil)
}

func (p *packedExchange) unpack() *exchange {
	x := p.client.server.emptyExchange()
	x.client, x.conn, x.settings, x.listener, x.trusted, x.selfCall = p.client, p.client.conn, p.settings, p.listener, p.trusted, p.selfCall
	if p.course.TCP {
		x.describeTCP()
	} else if err := x.parseAgain(p.head); err != nil {
		panic(fmt.Sprintf("cannot parse the head of a tunnel a second time: %v", err))
	}
	x.body.Start(http1.Framing{})
	x.id, x.destination = p.id, p.destination
	x.decision, x.policy, x.up = p.decision, p.policy, p.up
	x.summary.Course, x.summary.TraceID = p.course, p.traceID
	x.started, x.steps, x.span, x.tracker = p.started, p.steps, p.span, p.tracker
	return x
}
