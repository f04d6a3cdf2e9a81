package combined

import (
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
)

// A backendPlan says what the first backend that gets a request does. Retries, copies and requests
// after `on` are served without a failure.
type backendPlan struct {
	reads      readTime
	status     int
	untilClose bool            // the response ends with the connection
	events     bool            // the response is an event stream
	hangs      bool            // until the sidecar gives up
	aborts     bool            // before the response
	holds      <-chan struct{} // it waits for this before the response, or at the splits of one; nil: it does not
}

// A readTime says when a backend reads the request body.
type readTime int

const (
	beforeResponding readTime = iota
	whileResponding
	never
)

// clusterHeader names the cluster that has sent a response.
const clusterHeader = "X-Cluster"

// backend serves requests by their plans, and records what arrives.
type backend struct {
	cluster string
	traffic *traffic
}

func (b backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := b.traffic.find(r.Header.Get(exchangeHeader))
	if x == nil {
		b.traffic.t.Errorf("cluster %s got a request that no client has sent: %.80s %.80s", b.cluster, r.Method, r.RequestURI)
		return
	}
	index := x.arrive(b.cluster, r)
	plan, response := x.backend, x.download
	if index > 0 || slices.Contains(x.alsoTo, b.cluster) {
		plan, response.missing = backendPlan{status: http.StatusOK}, 0
	}
	if plan.hangs {
		x.receiveBody(index, r.Body)
		x.hanging.signal()
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	}

	var reading sync.WaitGroup
	defer reading.Wait()
	switch plan.reads {
	case beforeResponding:
		x.receiveBody(index, r.Body)
	case whileResponding:
		http.NewResponseController(w).EnableFullDuplex()
		r.Body.Read(nil) // sends 100 Continue if the request expects it
		reading.Go(func() { x.receiveBody(index, r.Body) })
	case never:
	}
	pause := b.traffic.pacer.pause
	if plan.holds != nil {
		pause = func() { x.hanging.signal(); <-plan.holds }
		if response.splits == nil {
			pause()
		}
	}
	if plan.aborts || b.respond(w, plan, response, pause) != nil {
		b.abort(r, x.resets || plan.untilClose) // a FIN would complete such a response
	}
}

func (b backend) respond(w http.ResponseWriter, plan backendPlan, m message, pause func()) error {
	w.Header().Set(clusterHeader, b.cluster)
	w.Header().Set("Content-Type", "application/wasm") // binary, and compressible
	if plan.events {
		w.Header().Set("Content-Type", "text/event-stream")
	}
	switch {
	case plan.untilClose:
		w.Header().Set("Transfer-Encoding", "identity") // tells net/http not to use chunks
	case !m.chunked:
		w.Header().Set("Content-Length", strconv.Itoa(len(m.body)))
	}
	w.WriteHeader(plan.status)
	flush := http.NewResponseController(w).Flush
	if err := m.write(w, func() { flush(); pause() }); err != nil {
		return err
	}
	return flush()
}

// abort breaks off a response. Only an unreliable backend ends an HTTP/2 connection, which other
// requests share.
func (b backend) abort(r *http.Request, reset bool) {
	if r.ProtoMajor == 1 || reset && b.cluster == "unreliable" {
		disconnect(r.Context().Value(connKey{}).(net.Conn), reset)
	}
	panic(http.ErrAbortHandler)
}
