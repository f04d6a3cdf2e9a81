package proxy

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http1"
)

// KeptResponse is a backend's response to a SavedCheck. It has the status, the whole body, and only the fields
// that a client or a cache needs to understand them. Responses that agree in these are equal.
type KeptResponse struct {
	status int
	text   string // text holds the fields, the empty line and the body, as HTTP/1.1.
}

// Status returns the HTTP status.
func (k KeptResponse) Status() int { return k.status }

// Size returns the bytes of the fields and the body.
func (k KeptResponse) Size() int { return len(k.text) }

// ErrTooLargeToKeep reports a response that exceeds the room for it.
var ErrTooLargeToKeep = errors.New("the response is too large to keep")

// keepResponse returns the final response among those that the client of a subrequest has received.
func keepResponse(received []byte, method string, maxBody int) (KeptResponse, error) {
	for rest := bufio.NewReader(bytes.NewReader(received)); ; {
		response, err := http.ReadResponse(rest, &http.Request{Method: method})
		if err != nil {
			return KeptResponse{}, err
		}
		body, err := io.ReadAll(response.Body)
		switch err := errors.Join(err, response.Body.Close()); {
		case err != nil:
			return KeptResponse{}, err
		case len(body) > maxBody:
			return KeptResponse{}, ErrTooLargeToKeep
		case response.StatusCode >= http.StatusOK:
			return KeptResponse{response.StatusCode, keptFields(response, len(body)) + "\r\n" + string(body)}, nil
		}
	}
}

func keptFields(response *http.Response, bodySize int) string {
	var fields []byte
	for _, name := range [...]string{"Content-Type", "Content-Encoding", "Content-Range", "Location", "WWW-Authenticate", "Cache-Control", "Vary"} {
		for _, value := range response.Header.Values(name) {
			fields = fmt.Appendf(fields, "%s: %s\r\n", name, value)
		}
	}
	length := int64(bodySize)
	if response.Request.Method == http.MethodHead {
		length = response.ContentLength
	}
	if length >= 0 && http1.BodyAllowed(response.StatusCode, false) {
		fields = http1.AppendFraming(fields, http1.Framing{Kind: http1.Length, Length: length})
	}
	return string(fields)
}

// keptSource is the source of a decision's kept response, so that edits, reactions and compression apply to it.
// Its clients share the text, so a slow one holds only a buffer.
type keptSource struct {
	sourceConn
	rest io.Reader
}

func (s *keptSource) open(x *forwarding) error {
	kept := x.decision.Kept
	start := x.appendAnsweredHere(http1.AppendStatusLine(nil, kept.status, reasonPhrase(kept.status)))
	s.rest = io.MultiReader(bytes.NewReader(start), strings.NewReader(kept.text))
	return x.receiveFrom(s, &s.sourceConn)
}

// Receive implements stream.Carrier.
func (s *keptSource) Receive(p []byte) (int, error) { return s.rest.Read(p) }

// End implements stream.Carrier.
func (*keptSource) End() {}

func (*keptSource) fault(_ *forwarding, err error) *Fault { return unsendable(err) }

// SavedCheck is a client's health check with its decision, which can be forwarded again after the client has left.
// It never changes, so any goroutine may use it.
type SavedCheck struct {
	client   client
	id       [requestIDSize]byte
	head     []byte
	decision Decision
}

// SaveCheck returns a copy of a request that d forwards; nil if it has a body or needs another protocol.
func (r *Request) SaveCheck(d Decision) *SavedCheck {
	if body := r.req.Body(); body.Kind == http1.Chunked || body.Length > 0 || r.needsUpgrade() {
		return nil
	}
	c := &SavedCheck{client: r.client.detached(), id: r.id, head: r.copiedHead(r.appendLocalHost), decision: d.forCopy(nil)}
	c.client.proxyInfo, c.client.local = new(r.client.endpoints()), new(r.client.localAddr())
	return c
}

// needsUpgrade reports whether the client asks for another protocol. Clients in Java offer h2c or TLS with any request.
func (r *Request) needsUpgrade() bool {
	return r.req.Upgrade && !offers(r.offeredUpgrades(), "h2c") && !offers(r.offeredUpgrades(), "tls/")
}

// Size returns the bytes of the request and of the decision's edits.
func (c *SavedCheck) Size() int {
	return len(c.head) + len(c.decision.Path) + len(c.decision.HashKey) + len(appendEdits(nil, c.decision.RequestHeaders))
}

var errNoWholeResponse = errors.New("no backend has sent a whole response")

// Repeat forwards the check to a cluster, and returns a backend's response. It does not wait for a cluster
// that is paused or down. The error is ErrTooLargeToKeep if the body has more than maxBody bytes.
func (c *SavedCheck) Repeat(ctx context.Context, to *cluster.Cluster, maxBody int) (KeptResponse, error) {
	sub := c.client.newSubrequest(c.id, c.head, nil)
	sub.most, sub.until = 2*int64(maxBody), math.MaxInt64 // with room for the head and the framing
	defer context.AfterFunc(ctx, func() { sub.SignalCancelled(); sub.SignalLost() })()
	d := c.decision
	d.Cluster, d.Check = to, true
	switch _, err := sub.send(&d, []*cluster.Backend{}); {
	case sub.taken > sub.most:
		return KeptResponse{}, ErrTooLargeToKeep
	case !sub.whole:
		return KeptResponse{}, cmp.Or(err, errNoWholeResponse)
	}
	method, _, _ := strings.Cut(string(c.head), " ")
	return keepResponse(sub.response, method, maxBody)
}

// Fingerprint returns a hash of the request's head, and of the address and identity of its client. The order
// of fields with different names does not count, because Go's HTTP/2 client shuffles them. Nor do the values
// of the request id and the trace context, which a sidecar in front makes anew for each request.
func (r *Request) Fingerprint() [sha256.Size]byte {
	fields := make([][2]string, len(r.req.Fields))
	for i, f := range r.req.Fields {
		fields[i][0] = strings.ToLower(string(f.Name.Of(r.head)))
		if f.ID != http1.XRequestID && !http1.EqualFold(f.Name.Of(r.head), traceParent) {
			fields[i][1] = string(f.Value.Of(r.head))
		}
	}
	slices.SortStableFunc(fields, func(a, b [2]string) int { return cmp.Compare(a[0], b[0]) })
	line := []string{r.Method(), string(r.req.Authority.Of(r.head)), r.clientTarget(), r.protocol()}
	return sha256.Sum256(fmt.Appendf(nil, "%q %q %q %t %q %#v", line, fields, r.client.ip, r.trusted, r.Peer(), r.TLS()))
}
