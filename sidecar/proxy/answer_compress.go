package proxy

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/compress"
)

// compresses reports whether the listener's compression applies. A subrequest shares the listener, but its
// response never leaves the process.
func (r *Request) compresses() bool { return r.listener.Compress && !r.client.inMemory }

// acceptsGzip reports whether the client can take a compressed response. HTTP/1.0 has no chunks, so the
// response would lose its framing.
func (r *Request) acceptsGzip() bool {
	codings, ok := r.Header("Accept-Encoding")
	return ok && r.req.Minor > 0 && http1.Accepts(codings, "gzip")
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
		x.out = head.NotModified(stored, x.describeResponse().whole)
	case x.resp.Status == http.StatusPartialContent:
		x.out = head.Partial()
	case x.hasShortResponse() || x.isGRPC() || !head.Compressible():
	case x.acceptsGzip():
		x.out, x.respFrame = head.Varied().Encoded(), http1.Framing{Kind: http1.Chunked}
		x.filters = x.newGzipFilter()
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

// newGzipFilter returns the filter that compresses the response. Its output is already in chunks, so only
// the framer may follow it.
func (x *exchange) newGzipFilter() bodyFilter {
	if result := x.cachedGzip(); result != nil {
		return &cachedGzipFilter{bodyFilter: x.filters, x: x, result: result}
	}
	return &gzipFilter{bodyFilter: x.filters, x: x, gzip: x.server.encoders.NewStream()}
}

// gzipFilter collects what has arrived of a body into batches, and compresses each.
type gzipFilter struct {
	bodyFilter
	x    *exchange
	gzip compress.Stream

	// batch is the filled part of buffer. Both are nil while the exchange waits for the network.
	buffer *stream.Buffer
	batch  []byte
}

// write adds data to the batch. A long body may never have to wait, so it must not keep the only
// processor, nor let the upload count as idle.
func (f *gzipFilter) write(data []byte) error {
	if f.x.upload.running {
		f.x.upload.idle.touch()
	}
	for len(data) > 0 {
		if f.buffer == nil {
			f.beginBatch()
		}
		n := min(len(data), cap(f.batch)-len(f.batch))
		if f.batch, data = append(f.batch, data[:n]...), data[n:]; len(f.batch) == cap(f.batch) {
			f.x.server.options.Processors.RaiseSoon()
			if err := f.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// readAhead never waits. Larger batches compress better, and the first one shares a write with the head.
func (f *gzipFilter) readAhead() bool {
	return (f.buffer != nil || !f.x.responseStarted) && f.x.up.conn.FillNow(stream.BodyBuffer)
}

func (f *gzipFilter) flush() error {
	if f.buffer != nil {
		f.x.out = f.gzip.Encode(f.x.out, f.batch, false)
		f.dropBatch()
	}
	return f.bodyFilter.flush()
}

func (f *gzipFilter) end() error {
	f.x.out = f.gzip.Encode(f.x.out, f.batch, true)
	f.dropBatch()
	return f.bodyFilter.end()
}

func (f *gzipFilter) abort(error) { f.dropBatch() }

func (f *gzipFilter) beginBatch() {
	s, size := f.x.server, stream.LargeBuffer // larger batches hardly compress better
	if s.budget.IsShort() {
		size = stream.BodyBuffer
	}
	f.buffer = s.loop.Buffers().Lend(size)
	f.batch = f.buffer.B[:0]
}

func (f *gzipFilter) dropBatch() {
	f.buffer.Release()
	f.buffer, f.batch = nil, nil
}

// gzipCacheSize returns the part of the memory limit that compressed files may take.
func (l *Limits) gzipCacheSize() int64 {
	const withoutLimit = 256 << 20
	return cmp.Or(l.Memory, withoutLimit) / budget.CacheDivisor
}

// cachedGzip returns the compressed body if it is a file that the cache has, and otherwise nil. An injected
// fault and a comparison need the plain bytes.
func (x *exchange) cachedGzip() *compress.Result {
	if x.up.source == nil || x.shapes() || x.collected != nil {
		return nil
	}
	return x.up.source.cachedGzip(x.server)
}

// cachedGzipFilter skips the body of a file, and sends the cached result in its place.
type cachedGzipFilter struct {
	bodyFilter
	x *exchange

	// result is nil once it has been released.
	result *compress.Result
}

func (*cachedGzipFilter) write([]byte) error { return nil }

func (f *cachedGzipFilter) readAhead() bool {
	f.x.respBody.Skip(int(f.x.respBody.Left()))
	f.x.up.conn.ReleaseBuffer()
	return true
}

// end writes straight from the cache, so a slow client holds no copy. Only a short body joins the head.
func (f *cachedGzipFilter) end() error {
	defer f.release()
	x, chunks := f.x, f.result.Chunks
	if len(chunks[0]) < stream.BodyBuffer {
		x.out, chunks = append(x.out, chunks[0]...), chunks[1:]
	}
	err := x.flush()
	for ; err == nil && len(chunks) > 0; chunks = chunks[1:] {
		err = x.write(chunks[0])
	}
	return err
}

func (f *cachedGzipFilter) abort(error) { f.release() }

func (f *cachedGzipFilter) release() {
	if f.result != nil {
		f.x.server.gzipCache.Release(f.result)
		f.result = nil
	}
}
