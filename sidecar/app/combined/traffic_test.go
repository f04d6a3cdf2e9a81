package combined

import (
	"fmt"
	"slices"
	"sync"
	"testing"
)

// concurrency is the number of drawn requests in progress. It is below their total, so that later
// ones reuse the connections and buffers that earlier ones have left.
const concurrency = 4

// traffic sends the requests of a scenario and keeps their exchanges.
type traffic struct {
	t           *testing.T
	sidecar     *sidecar
	sidecarName string // sidecarName is set by learnName.
	pacer       pacer

	mu        sync.Mutex // mu guards exchanges.
	exchanges []*exchange
}

// run saves the versions of the script and sends all requests. It returns when all clients are gone.
func (tr *traffic) run(s *scenario, to *sidecar) {
	tr.sidecar = to
	must(tr.t, tr.pacer.open(to.address(protocol{})))
	defer tr.pacer.close()
	bystander := newBystander(&s.setup)
	var underLoad []version
	for _, v := range s.versions[1:] {
		if v.underLoad {
			underLoad = append(underLoad, v)
			continue
		}
		if to.save(v); v.used {
			tr.sendAlone(tr.begin(bystander, "after a save"))
		}
	}
	tr.learnName(bystander)

	var clients sync.WaitGroup
	defer clients.Wait()
	for requests := range slices.Chunk(s.requests, len(s.requests)/concurrency) {
		clients.Go(func() {
			for _, r := range requests {
				for i := range r.times {
					if i == 2 { // a cassette has recorded the request and a repeat, and now plays
						to.rewind()
					}
					tr.sendAmongBystanders(tr.begin(r, fmt.Sprintf("%s.%d", r.name, i)), bystander)
				}
			}
		})
	}
	for _, v := range underLoad {
		to.save(v)
	}
	if s.edits != nil {
		to.rename(func() { tr.sendAlone(tr.begin(bystander, fmt.Sprint("after edit ", to.saves))) })
	}
}

// sendAmongBystanders sends a request, with one of a bystander at the same time and one afterwards.
// They share its connection where the protocol and the request allow it.
func (tr *traffic) sendAmongBystanders(x *exchange, bystander *request) {
	c := tr.connect(x)
	if c == nil {
		return
	}
	defer c.close()

	beside, after := tr.begin(bystander, "beside "+x.id), tr.begin(bystander, "after "+x.id)
	var concurrent sync.WaitGroup
	defer concurrent.Wait()
	drains := x.setup.drains // the connection may then take no further request
	if drains {
		concurrent.Go(func() { <-x.routed.happened; tr.sidecar.drainAgain() })
	}
	if x.protocol.http2 && !x.dropsConnection() && !drains {
		concurrent.Go(func() { c.send(beside) })
	} else {
		concurrent.Go(func() { tr.sendAlone(beside) })
	}

	if h1, ok := c.(*http1Client); ok && x.pipelined && !x.disturbed && !x.stopped {
		if !h1.sendPipelined(x, after) {
			tr.sendAlone(after)
		}
		return
	}
	if c.send(x) && !drains {
		c.send(after)
		return
	}
	c.close()
	tr.sendAlone(after)
}

// sendAlone sends a request on a connection of its own.
func (tr *traffic) sendAlone(x *exchange) {
	if c := tr.connect(x); c != nil {
		defer c.close()
		c.send(x)
	}
}

// connect returns a client for an exchange; nil if that fails, which is then its result.
func (tr *traffic) connect(x *exchange) client {
	c, err := dial(tr.sidecar, &x.clientPlan, tr.pacer.pause)
	x.response.err = err
	return c
}

func (tr *traffic) begin(r *request, id string) *exchange {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	x := newExchange(r, id)
	x.via = slices.Repeat([]string{tr.sidecarName}, r.passes)
	tr.exchanges = append(tr.exchanges, x)
	return x
}

// find returns the exchange with this id; nil if there is none.
func (tr *traffic) find(id string) *exchange {
	for _, x := range tr.all() {
		if x.id == id {
			return x
		}
	}
	return nil
}

func (tr *traffic) all() []*exchange {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return slices.Clip(tr.exchanges)
}
