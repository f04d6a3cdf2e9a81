package proxy

import (
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// bodyFilter is one step of a response body on its way to the client. A filter embeds the next one, and
// overrides the methods that concern it. The last step is always a [bodyFramer]. Only the task of the
// exchange calls these methods.
type bodyFilter interface {
	// write takes the next piece of the body, which may be empty, and is valid only during the call.
	write(data []byte) error

	// readAhead is called when all that has arrived has been written. A filter may read or skip more of the
	// body before the next flush, and then returns true.
	readAhead() bool

	// flush sends the client all that has been written, before the exchange waits for more.
	flush() error

	// end follows the last write of a complete body. It sends the client the rest of the response.
	end() error

	// abort is called if the response fails, even if it fails in end.
	abort(why error)
}

// chooseFilters builds the chain of filters, starting at the client's end. So a cassette records what the
// backend has sent, and an injected fault counts uncompressed bytes. A filter may rewrite the head in x.out.
// The result says whether the body keeps its length.
func (x *exchange) chooseFilters() (sameLength bool) {
	x.filters = bodyFramer{x}
	if x.compresses() {
		x.chooseCoding()
	}
	sameLength = x.unfiltered()
	if x.mayNeedClaim() {
		x.filters = &claimFilter{bodyFilter: x.filters, x: x, sub: x.client.asked}
	}
	if x.shapes() {
		x.filters = &shapingFilter{bodyFilter: x.filters, x: x}
		if x.decision.Inject.Cut >= 0 && x.isGRPC() {
			x.filters = &messageCutFilter{bodyFilter: x.filters, x: x}
		}
	}
	if x.collected != nil {
		x.filters = collectingFilter{x.filters, x}
	}
	if x.tape.recording != nil {
		x.recordHead()
		x.filters = &recordingFilter{bodyFilter: x.filters, x: x}
	}
	if x.queuesResponse() {
		x.filters = x.newQueueFilter()
	}
	return sameLength
}

// unfiltered reports whether no filter needs to see the body, so that the kernel may forward it.
func (x *exchange) unfiltered() bool {
	_, direct := x.filters.(bodyFramer)
	return direct
}

// bodyFramer frames the body for the client, and collects small pieces into one write.
type bodyFramer struct{ x *exchange }

func (f bodyFramer) write(data []byte) error {
	x := f.x
	if len(x.out) == 0 && x.respFrame.Kind != http1.Chunked {
		return x.write(data)
	}
	if len(data) > 0 {
		x.out = http1.AppendBody(x.out, data, x.respFrame.Kind)
	}
	if len(x.out) < stream.LargeBuffer/2 {
		return nil
	}
	return x.flush()
}

func (bodyFramer) readAhead() bool { return false }

func (f bodyFramer) flush() error { return f.x.flush() }

func (f bodyFramer) end() error {
	switch x := f.x; {
	case x.respFrame.Kind != http1.Chunked:
	case x.resp.Body().Kind != http1.Chunked:
		x.out = append(x.out, "0\r\n\r\n"...)
	default:
		buf := x.up.conn.Bytes()
		x.noteGRPCStatus(x.respBody.Trailer, buf)
		x.out = appendLastChunk(x.out, x.respBody.Trailer, x.passesTrailer, buf)
	}
	return f.flush()
}

func (bodyFramer) abort(error) {}
