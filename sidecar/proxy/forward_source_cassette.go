package proxy

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/source/cassette"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// cassetteSource is the source of a recorded response.
type cassetteSource struct {
	sourceConn
	response *cassette.Response
	playback cassette.Playback
}

func (s *cassetteSource) open(x *forwarding) (err error) {
	file := x.policy.Cassette.File()
	if s.playback, err = s.response.Playback(x.req.IsHead, x.policy.StreamIdle/2); err == nil {
		s.response.Body = nil // the playback has a copy
		x.summary.Cassette = file
		x.summary.Effects |= summary.Replayed
		err = x.receiveFrom(s, &s.sourceConn)
	}
	if err != nil {
		return x.miss(unsendable(fmt.Errorf("the cassette %s has a response that cannot be sent: %w", file, err)))
	}
	return nil
}

// Receive implements stream.Carrier.
func (s *cassetteSource) Receive(p []byte) (int, error) { return s.playback.Receive(p, s) }

// End implements stream.Carrier.
func (s *cassetteSource) End() { s.playback.Stop() }

var errRecordedBreak = errors.New("the service aborted this response when it was recorded")

// fault explains the end of a recorded response that is incomplete.
func (s *cassetteSource) fault(x *forwarding, _ error) *Fault {
	if !s.response.Interrupted {
		return unsendable(errRecordedBreak)
	}
	if x.halfClosed { // it has left, as during the recording
		return clientGone(io.EOF)
	}
	return x.miss(unsendable(fmt.Errorf("the cassette %s has only the beginning of this event stream, because the client left while it was recorded; record it again with mode: record",
		x.policy.Cassette.File())))
}

// tape is the state of a request that a backend answers while the cassette of its cluster records.
type tape struct {
	recording  *cassette.Recording // recording records the exchange with the backend; it is nil if there is nothing to record.
	reached    bool                // An attempt may have reached the service.
	awaitedEnd bool                // awaitStreamEnd has already waited.
}

// consultCassette looks the request up in the cassette of its cluster, if that has one. A request that is not
// there is recorded, or refused with an error. The request body is read for that.
func (x *forwarding) consultCassette() error {
	c := x.policy.Cassette
	if c == nil || x.decision.bypassesCluster() {
		return nil
	}
	x.BeforeLongCall() // the file may be read now, and written after the response
	if err := x.checkRecordable(c); err != nil {
		x.reportUnrecorded(err.Error())
		return err
	}
	body, whole, err := x.wholeBody()
	if err != nil {
		return err
	}
	if x.decision.React != nil && x.notLive == nil {
		x.notLive = c.CheckForwardable(x.recordedRequest(body))
	}
	switch {
	case !whole && c.Mode() == cassette.Play:
		return x.miss(notRecorded(fmt.Errorf("the request body is larger than %d bytes (script.body), so it cannot be in the cassette %s", x.settings.Limits.Body, c.File())))
	case !whole:
		if err := c.CheckForwardable(x.recordedRequest(body)); err != nil {
			return x.miss(notRecorded(err))
		}
		x.warnNotRecorded(fmt.Errorf("the request was not recorded in %s: its body is larger than %d bytes (script.body)", c.File(), x.settings.Limits.Body))
		return nil
	}
	request := x.recordedRequest(body)
	request.AwaitMemory = x.awaitMemoryToPlay
	found, err := c.Find(request)
	_, refused := errors.AsType[*Fault](err)
	switch _, unknown := errors.AsType[*cassette.UnknownError](err); {
	case refused:
		return err
	case unknown:
		return x.miss(notRecorded(err))
	case err != nil:
		return x.miss(unsendable(err))
	case found != nil:
		x.found = &cassetteSource{response: found}
		return nil
	}
	x.tape.recording = c.Begin(request)
	x.askForWholeResponse(request)
	return nil
}

// awaitMemoryToPlay lets large recorded responses take turns, because each is in memory until its client has it.
func (x *forwarding) awaitMemoryToPlay(size int64) error {
	if size <= smallResponse {
		return nil
	}
	x.releasePlayed() // of an earlier decision
	x.played = new(budget.Claim)
	// The queue is not the cluster's, in which a subrequest waits next, while it holds this claim.
	granted := x.server.budget.Responses.Grow(x.played, "cassette "+x.policy.Cassette.File(), size)
	if isClosed(granted) {
		return nil
	}
	if err := x.Await(granted, nil, x.settings.Limits.HeadTimeout); err != nil && !errors.Is(err, stream.ErrTimeout) {
		return clientGone(err)
	}
	if !isClosed(granted) {
		x.warnOfRefusal()
		return outOfBuffers()
	}
	return nil
}

func (x *forwarding) releasePlayed() {
	if x.played != nil {
		x.played.Release()
	}
}

// miss logs the fault of a request that the cassette cannot answer, and returns it. A script or an app that
// handles errors would otherwise hide it. No later decision may send such a request to a backend.
func (x *forwarding) miss(fault *Fault) *Fault {
	x.notLive = errors.New(fault.Detail)
	x.reportUnrecorded(fault.Detail)
	x.warnOfCassette("a cassette cannot answer a request", x.notLive)
	return fault
}

// notRecorded returns the fault of a request that a cassette cannot answer.
func notRecorded(err error) *Fault {
	return &Fault{Status: http.StatusGatewayTimeout, Type: "proxy_internal_response", Detail: err.Error()}
}

// ignoresUpgrade reports whether the offer is dropped so that the request can be recorded. TLS is optional
// (RFC 2817), and a default of Apache HttpClient 5.4.
func (x *routed) ignoresUpgrade(offered []byte) bool {
	return x.policy.Cassette != nil && offers(offered, "tls/")
}

// checkRecordable refuses requests that a HAR file cannot hold. They are refused in every mode,
// so that a test does not depend on a service that will be gone.
func (x *forwarding) checkRecordable(c *cassette.Cassette) error {
	what := ""
	switch {
	case len(x.upgrade) > 0:
		what = "a connection that switches to another protocol, such as a WebSocket"
	case x.isGRPC():
		what = "gRPC calls"
	default:
		return nil
	}
	return &Fault{
		Status: http.StatusNotImplemented, Type: "proxy_internal_response",
		Detail: fmt.Sprintf("cluster %s has the cassette %s, which cannot hold %s; send the request to a cluster without a cassette", x.decision.Cluster.Name(), c.File(), what),
	}
}

// recordedRequest returns the request as the service gets it, without what the sidecar adds.
func (x *forwarding) recordedRequest(body []byte) *cassette.Request {
	edits := x.decision.RequestHeaders
	request := &cassette.Request{Method: x.Method(), Target: string(x.appendTarget(nil)), Body: body}
	for _, f := range x.req.Fields {
		name := string(f.Name.Of(x.head))
		if !cassette.Keeps(name) || x.nominated(name) || edited(edits, name) {
			continue
		}
		request.Header = append(request.Header, cassette.Field{Name: name, Value: string(f.Value.Of(x.head))})
	}
	for _, e := range edits {
		for _, value := range e.Values {
			request.Header = append(request.Header, cassette.Field{Name: e.Name, Value: value})
		}
	}
	return request
}

// askForWholeResponse changes the request so that its response can be recorded: with a content
// coding in which credentials can be found, and not just a 304 for this client. Signed fields stay.
func (x *forwarding) askForWholeResponse(request *cassette.Request) {
	edits := slices.Clip(x.decision.RequestHeaders)
	for _, name := range request.Validators() {
		if _, sent := x.Header(name); sent && !request.Signs(name) {
			edits = append(edits, HeaderEdit{Name: name})
		}
	}
	const acceptEncoding = "Accept-Encoding"
	if codings, sent := x.Header(acceptEncoding); sent && !edited(edits, acceptEncoding) && !request.Signs(acceptEncoding) {
		coding := "identity"
		if accept, _ := x.Header("Accept"); http1.Accepts(codings, "gzip") && !strings.Contains(accept, "event-stream") {
			coding = "gzip"
		}
		edits = append(edits, HeaderEdit{Name: acceptEncoding, Values: []string{coding}})
	}
	x.decision.RequestHeaders = edits
}

// hasFallback reports whether the cassette answers if no backend can be reached.
func (t *tape) hasFallback() bool {
	return t.recording != nil && !t.reached && t.recording.HasFallback()
}

// playFallback answers a request that has reached no backend from the cassette, if that has just
// recorded it. Otherwise it returns unreachable.
func (x *forwarding) playFallback(unreachable error) error {
	if x.tape.recording == nil || x.tape.reached || x.dispatcher.Full() {
		return unreachable
	}
	found := x.tape.recording.Fallback()
	if found == nil {
		return unreachable
	}
	x.tape, x.summary.Note = tape{}, "the service is unreachable, so the response came from the cassette"
	return (&cassetteSource{response: found}).open(x)
}

// warnNotRecorded reports that the response has passed without being recorded.
func (x *forwarding) warnNotRecorded(err error) {
	x.reportUnrecorded(err.Error())
	x.warnNotSaved(err)
}

// warnNotSaved logs that the exchange is not in the file.
func (x *forwarding) warnNotSaved(err error) {
	x.summary.Note = err.Error()
	x.warnOfCassette("a request was not recorded", err)
}

// reportUnrecorded calls Options.OnUnrecorded.
func (x *forwarding) reportUnrecorded(reason string) {
	if report := x.server.options.OnUnrecorded; report != nil {
		report(x.policy.Cassette.File(), x.Method()+" "+x.ShownPath(), reason)
	}
}

func (x *forwarding) warnOfCassette(message string, reason error) {
	x.server.warnings.Warn(message+" "+x.policy.Cassette.File(), logrus.Fields{"cluster": x.decision.Cluster.Name(), "path": x.ShownPath(), "reason": reason.Error()}, message)
}
