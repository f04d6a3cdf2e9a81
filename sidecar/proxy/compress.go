package proxy

import (
	"net/http"
	"slices"
	"strings"

	"outrider/sidecar/http1"
	"outrider/sidecar/internal/coding"
	"outrider/sidecar/proxy/internal/compress"
	"outrider/sidecar/stream"
)

// compresses reports whether the listener's compression applies. A subrequest shares the listener, but its
// response never leaves the process.
func (r *Request) compresses() bool { return r.listener.Compress && !r.client.inMemory }

// acceptsGzip reports whether the client can take a compressed response. HTTP/1.0 has no chunks, so the
// response would lose its framing.
func (r *Request) acceptsGzip() bool {
	codings, ok := r.Header("Accept-Encoding")
	return ok && r.req.Minor > 0 && coding.Accepts(codings, "gzip")
}

// untagConditions gives the cluster its own entity tags back, unless a match would confirm compressed bytes
// to a client that gets plain ones.
func (x *routed) untagConditions() {
	if x.otherField("range") != nil {
		return
	}
	for _, name := range [...]string{"If-Match", "If-None-Match", "If"} { // the last is WebDAV's
		sent := x.editedHeader(name)
		own := compress.Untag(sent)
		if own == sent || name == "If-None-Match" && x.req.IsGet && !x.acceptsGzip() {
			continue
		}
		edits := slices.DeleteFunc(slices.Clone(x.decision.RequestHeaders), func(e HeaderEdit) bool { return strings.EqualFold(e.Name, name) })
		edits = append(edits, HeaderEdit{Name: name, Values: []string{own}})
		x.decision.RequestHeaders = edits
	}
}

// chooseCoding decides whether the response is compressed, and rewrites the head in x.out, which already
// has the router's edits.
func (x *exchange) chooseCoding() {
	switch head := compress.Head(x.out); {
	case x.resp.Status == http.StatusNotModified:
		stored := ""
		if !x.req.IsGet || x.acceptsGzip() {
			stored, _ = x.Header("If-None-Match")
		}
		x.out = head.NotModified(stored)
	case x.hasShortResponse() || x.isGRPC() || !head.Compressible():
	case x.acceptsGzip():
		x.out, x.respFrame = head.Varied().Encoded(), http1.Framing{Kind: http1.Chunked}
		x.filters = &gzipFilter{bodyFilter: x.filters, x: x, gzip: x.server.encoders.NewStream()}
	default:
		x.out = head.Varied()
	}
}

// hasShortResponse reports whether the response body is known to be too short for compression.
func (x *forwarding) hasShortResponse() bool {
	body := x.resp.Body()
	if body.Kind == http1.Chunked && x.up.stream != nil && x.up.stream.DeclaredLength() >= 0 {
		return x.up.stream.DeclaredLength() < compress.MinSize
	}
	return body.Kind == http1.None || body.Kind == http1.Length && body.Length < compress.MinSize
}

// gzipFilter compresses a body in batches. It appends its chunks to exchange.out, so only the framer may
// follow it.
type gzipFilter struct {
	bodyFilter
	x    *exchange
	gzip compress.Stream
}

// write adds data to the batch. A long body may never have to wait, so it must not keep the only
// processor, nor let the upload count as idle.
func (f *gzipFilter) write(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	if f.x.upload.running {
		f.x.upload.idle.touch()
	}
	if f.gzip.Add(data); !f.gzip.Full() {
		return nil
	}
	f.x.server.options.Processors.RaiseSoon()
	return f.flush()
}

// readAhead never waits. Larger batches compress better, and the first one shares a write with the head.
func (f *gzipFilter) readAhead() bool {
	return (f.gzip.Pending() || !f.x.responseStarted) && f.x.up.conn.FillNow(stream.BodyBuffer)
}

func (f *gzipFilter) flush() error {
	if f.gzip.Pending() {
		f.x.out = f.gzip.Flush(f.x.out)
	}
	return f.bodyFilter.flush()
}

func (f *gzipFilter) end() {
	f.x.out = f.gzip.Finish(f.x.out)
	f.bodyFilter.end()
}
