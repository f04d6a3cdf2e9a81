package combined

import (
	"fmt"
	"net/http"
)

// requestDimensions are drawn for each request, in the order of its life: client, script, backend.
// A row may depend on the setup and on the dimensions above it.
var requestDimensions = []dimension[request]{
	{"client protocol", []choice[request]{
		{"HTTP/1.1", 6, nil},
		{"HTTP/1.1, pipelined", 2, func(r *request) { r.pipelined = true }},
		{"HTTP/1.1 over TLS", 1, func(r *request) { r.protocol = protocol{tls: true} }},
		{"HTTP/1.0", 1, func(r *request) { r.protocol = protocol{http10: true} }},
		{"HTTP/2", 4, func(r *request) { r.protocol = protocol{http2: true} }},
		{"HTTP/2 over TLS", 1, func(r *request) { r.protocol = protocol{http2: true, tls: true} }},
	}},
	{"listener", []choice[request]{
		{"incoming", 3, nil},
		{"outbound", 1, func(r *request) { r.protocol.outbound = !r.protocol.tls || r.setup.intercepts }},
	}},
	{"earlier passes", []choice[request]{
		{"none", 34, nil},
		{"one, for the app", 2, func(r *request) { r.comeBack(1, "app") }},
		{"two, for the app", 2, func(r *request) { r.comeBack(2, "app") }},
		{"three, for the app", 1, func(r *request) { r.comeBack(3, "app") }},
		{"one, for another cluster", 1, func(r *request) { r.comeBack(1, "web") }},
	}},
	{"body", []choice[request]{
		{"JSON", 3, func(r *request) { r.format = jsonFormat }},
		{"form", 1, func(r *request) { r.format = formFormat }},
		{"file", 3, nil},
	}},
	{"request size", sizes(func(r *request, size int) { r.upload.body = r.format.body(r.name, size) })},
	{"request framing", []choice[request]{
		{"length", 3, nil},
		{"chunked", 2, func(r *request) { r.upload.chunked = !r.protocol.http10 }},
	}},
	{"method", []choice[request]{
		{"POST", 5, nil},
		{"PUT", 3, func(r *request) { r.method = http.MethodPut }},
		{"GET", 1, func(r *request) { r.method, r.upload = http.MethodGet, message{} }},
	}},
	{"folder", []choice[request]{
		{"none", 7, nil},
		{"has the file", 1, (*request).askForFile},
		{"lacks the file", 4, func(r *request) { r.lacksFile = true }},
	}},
	{"user agent", []choice[request]{
		{"default", 3, nil},
		{"in Latin-1", 1, func(r *request) { r.header.Set("User-Agent", "caf\xe9") }},
	}},
	{"final dot of the host", []choice[request]{
		{"none", 2, nil},
		{"not read", 1, (*request).sendFinalDot},
		{"read", 2, (*request).readHostWithFinalDot},
	}},
	{"disguise", []choice[request]{
		{"none", 3, nil},
		{"as a probe and a gRPC call", 1, (*request).disguise},
	}},
	{"expect", []choice[request]{
		{"none", 7, nil},
		{"100-continue", 1, func(r *request) { r.header.Set("Expect", "100-continue") }},
	}},
	{"accepted coding", []choice[request]{
		{"none", 1, nil},
		{"gzip", 2, func(r *request) { r.header.Set("Accept-Encoding", "gzip") }},
	}},
	{"request packets", packets(func(r *request) *message { return &r.upload })},
	{"packets across the framing", []choice[request]{
		{"none", 3, nil},
		{"some", 1, func(r *request) { r.wireSplits = r.offsets(3, len(r.upload.body)+1000) }},
	}},
	{"client", []choice[request]{
		{"stays", 28, nil},
		{"leaves during the upload", 2, func(r *request) { r.leave(duringUpload); r.upload.truncate(r.random) }},
		{"leaves after the upload", 1, func(r *request) { r.leave(afterUpload) }},
		{"leaves while the backend hangs", 1, func(r *request) { r.leave(afterArrival); r.backend.hangs = true }},
		{"leaves during the download", 1, func(r *request) { r.leave(duringDownload) }},
	}},
	{"breaks by", []choice[request]{
		{"FIN or RST_STREAM", 1, nil},
		{"TCP reset", 1, func(r *request) { r.resets = true }},
	}},

	{"credentials", []choice[request]{
		{"valid", 21, nil},
		{"of an issuer that is down", 1, func(r *request) { r.authorize(partnerToken, r.setup.guard.statusForPartner()) }},
		{"forged", 1, func(r *request) { r.authorize(forgedToken, http.StatusForbidden) }},
		{"absent, so that the guard throws", 2, func(r *request) { r.authorize("", http.StatusInternalServerError) }},
		{"very long", 1, func(r *request) { r.authorize(hugeToken, r.setup.guard.statusForHugeToken) }},
	}},
	{"input", []choice[request]{
		{"none", 3, nil},
		{"query", 1, func(r *request) { r.read("req.query.get('name')", r.name) }},
		{"cookie", 1, func(r *request) { r.header.Set("Cookie", "plan=gold"); r.read("req.cookies.plan", "gold") }},
		{"load", 1, func(r *request) { r.read("ctx.clusters.web.errors <= 1 ? 'share' : 'other'", "share") }},
		{"req.json", 5, func(r *request) { r.readBody("req.json?.name", jsonFormat) }},
		{"req.form", 2, func(r *request) { r.readBody("req.form?.name", formFormat) }},
		{"req.rawBody", 2, (*request).readRawBody},
	}},
	{"bug", []choice[request]{
		{"none", 3, nil},
		{"before the guard", 2, func(r *request) { r.bug = beforeGuard }},
		{"after the input", 2, func(r *request) { r.bug = afterInput }},
		{"after its own req.json", 1, func(r *request) {
			if r.bug = afterOwnInput; r.format == jsonFormat && r.exceedsBodyLimit() {
				r.allow(http.StatusRequestEntityTooLarge)
			}
		}},
	}},
	{"decision", []choice[request]{
		{"cluster", 8, nil},
		{"list", 1, func(r *request) { r.selection = "['" + r.cluster + "', 'spare']" }},
		{"weights", 1, func(r *request) { r.selection = "{ " + r.cluster + ": 1, spare: 0 }" }},
		{"respond", 1, func(r *request) { r.responds = true; r.stopWith(http.StatusAccepted) }},
		{"cluster with a dead backend", 2, func(r *request) { r.cluster, r.disturbed = "unreliable", true }},
		{"cluster with a cassette", 3, func(r *request) {
			r.cluster, r.times = r.cassetteOr("taped", "web"), 3
			r.disturbed = r.disturbed || r.setup.cassetteMode == "play"
		}},
	}},
	{"PHP", []choice[request]{
		{"none", 2, nil},
		{"in place of the usual cluster", 1, (*request).usePHP},
	}},
	{"effect", []choice[request]{
		{"none", 16, nil},
		{"path", 3, func(r *request) {
			r.backendPath = "/" + rewrittenFolder + r.path()
			r.effect("path: %q", r.backendPath)
		}},
		{"hashKey", 2, func(r *request) { r.effect("hashKey: req.path") }},
		{"limit", 2, func(r *request) { r.limitTo("{ rate: '1/day' }") }},
		{"limits with a refusal", 1, func(r *request) {
			r.limitTo("[{ rate: '1000/s', ipv6Prefix: 64 }, req.ipIn('127.0.0.0/8', '::1') ? { rate: '1/2day', respond: { body: input } } : null]")
		}},
		{"timeout", 1, func(r *request) { r.effect("timeout: 2"); r.disturbed = true }},
		{"delay", 2, func(r *request) { r.effect("fault: { delay: '15ms' }") }},
		{"rate", 1, func(r *request) { r.effect("fault: { rate: 100000000 }") }},
		{"cut", 1, func(r *request) { r.effect("fault: { cut: %d }", r.random.IntN(5000)); r.disturbed = true }},
		{"hang", 1, func(r *request) { r.effect("fault: { hang: true }"); r.leave(afterUpload) }},
		{"reset", 1, func(r *request) { r.effect("fault: { reset: true }"); r.disturbed = true }},
	}},
	{"response edits", []choice[request]{
		{"none", 3, nil},
		{"by status", 1, (*request).editResponse},
	}},
	{"mirror", []choice[request]{
		{"none", 3, nil},
		{"copy", 1, func(r *request) { r.effect("mirror: 'mirror'"); r.alsoTo = append(r.alsoTo, "mirror") }},
	}},
	{"on", []choice[request]{
		{"none", 4, nil},
		{"another cluster", 3, func(r *request) { r.reactWith("spare") }},
		{"another cluster with a cassette", 1, func(r *request) { r.reactWith(r.cassetteOr("archive", "spare")) }},
	}},
	{"override", []choice[request]{
		{"none", 16, nil},
		{"header", 1, func(r *request) { r.override = `"requestHeaders": { "X-Test": "1" }` }},
		{"delay", 1, func(r *request) { r.override = `"fault": { "delay": "2ms" }` }},
		{"cut", 1, func(r *request) { r.override, r.disturbed = `"fault": { "cut": 100 }`, true }},
		{"cluster", 1, func(r *request) { r.override, r.divertedTo = `"cluster": "staging"`, "staging" }},
		{"respond", 1, func(r *request) {
			r.override = fmt.Sprintf(`"respond": { "status": %d }`, http.StatusTeapot)
			r.stopWith(http.StatusTeapot)
		}},
	}},

	{"response size", append(sizes((*request).setResponseSize),
		choice[request]{"largest for a cassette or mirror", 1, func(r *request) { r.setResponseSize(r.around(r.responseLimit())) }},
	)},
	{"response framing", []choice[request]{
		{"length", 4, nil},
		{"chunked", 3, func(r *request) { r.download.chunked = true }},
		{"event stream", 2, func(r *request) { r.download.chunked, r.backend.events = true, true }},
		{"until close", 1, func(r *request) { r.backend.untilClose = !r.setup.backendProtocol.http2 }},
	}},
	{"response packets", packets(func(r *request) *message { return &r.download })},
	{"backend reads", []choice[request]{
		{"before it responds", 12, nil},
		{"while it responds", 4, func(r *request) { r.backend.reads = whileResponding }},
		{"nothing", 1, func(r *request) { r.backend.reads, r.disturbed = never, true }},
	}},
	{"backend failure", []choice[request]{
		{"none", 16, nil},
		{"503", 4, (*request).overloadBackend},
		{"no response", 2, func(r *request) { r.backend.aborts, r.disturbed = true, true }},
		{"truncated response", 2, func(r *request) { r.download.truncate(r.random); r.disturbed = true }},
	}},
	{"revalidation", []choice[request]{
		{"none", 1, nil},
		{"bare 304", 1, (*request).revalidate},
	}},
	{"HEAD", []choice[request]{
		{"none", 1, nil},
		{"in place of GET", 1, (*request).askForHead},
	}},
}
