package combined

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
)

// exchangeHeader carries the id of an exchange to the backends.
const exchangeHeader = "X-Exchange"

// An exchange is one sending of a request, with what its client and the backends have received.
type exchange struct {
	*request
	id       string
	via      []string // The client sends these lines of viaHeader.
	response response

	stalled atomic.Bool // logHook has blocked a call of the script.
	routed  event       // A backend has the request, or the client its result.
	hanging event       // A backend has read the request and does not respond, or not completely.

	mu       sync.Mutex // mu guards arrivals.
	arrivals []arrival
}

// received is a message as its receiver saw it.
type received struct {
	header http.Header
	body   []byte
	err    error // err is nil if the message looked complete.
}

type response struct {
	received
	status int // status is 0 if no response has arrived.
}

// An arrival is a request at a backend.
type arrival struct {
	received
	cluster, method, target, host string
}

func newExchange(r *request, id string) *exchange {
	return &exchange{request: r, id: id, routed: newEvent(), hanging: newEvent()}
}

// An event closes its channel at the first signal.
type event struct {
	happened <-chan struct{}
	signal   func()
}

func newEvent() event {
	happened := make(chan struct{})
	return event{happened, sync.OnceFunc(func() { close(happened) })}
}

func (x *exchange) requestHeader() http.Header {
	h := x.header.Clone()
	h.Set(exchangeHeader, x.id)
	h.Set("Content-Type", cmp.Or(h.Get("Content-Type"), x.format.contentType))
	h[viaHeader] = x.via
	return h
}

var errUnread = errors.New("the body was not read to its end")

// arrive records a request head, and returns the index of the arrival.
func (x *exchange) arrive(cluster string, r *http.Request) int {
	x.routed.signal()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.arrivals = append(x.arrivals, arrival{received{header: r.Header, err: errUnread}, cluster, r.Method, r.RequestURI, r.Host})
	return len(x.arrivals) - 1
}

// receiveBody reads and records the body of an arrival.
func (x *exchange) receiveBody(index int, from io.Reader) {
	body, err := readAll(from, len(x.upload.body))
	x.mu.Lock()
	defer x.mu.Unlock()
	x.arrivals[index].body, x.arrivals[index].err = body, err
}

// receiveResponse records a response, as far as the client stays for it.
func (x *exchange) receiveResponse(r *http.Response, err error) {
	x.routed.signal()
	if err != nil {
		x.response.err = err
		return
	}
	x.response.status, x.response.header = r.StatusCode, r.Header
	if x.stalls != nil {
		<-x.stalls
	}
	var body io.Reader = r.Body
	if r.Header.Get("Content-Encoding") == "gzip" {
		if body, x.response.err = gzip.NewReader(body); x.response.err != nil {
			return
		}
	}
	if x.leaves == duringDownload {
		x.response.body, _ = io.ReadAll(io.LimitReader(body, int64(len(x.download.body)/3)))
		x.response.err = errUnread
		return
	}
	x.response.body, x.response.err = readAll(body, len(x.download.body))
}

// readAll is io.ReadAll with one allocation, which matters with the race detector.
func readAll(from io.Reader, expected int) ([]byte, error) {
	all := bytes.NewBuffer(make([]byte, 0, expected+bytes.MinRead))
	_, err := all.ReadFrom(from)
	return all.Bytes(), err
}

func (x *exchange) arrived() []arrival {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.arrivals)
}

// cluster returns the cluster that has responded; empty if none has.
func (r *response) cluster() string { return r.header.Get(clusterHeader) }

func (x *exchange) String() string {
	text := fmt.Sprintf("exchange %s: %v\nthe client got status %d from cluster %q, %v", x.id, x.request, x.response.status, x.response.cluster(), x.response.received)
	for _, a := range x.arrived() {
		text += fmt.Sprintf("\ncluster %s got %.40s %.80s, %v", a.cluster, a.method, a.target, a.received)
	}
	return text
}

func (r received) String() string {
	return fmt.Sprintf("%d bytes %.120q, error: %v", len(r.body), r.body, r.err)
}
