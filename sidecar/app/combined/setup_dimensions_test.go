package combined

import "time"

// setupDimensions are drawn once for each sidecar. A row may depend on the dimensions above it.
var setupDimensions = []dimension[setup]{
	{"guard", []choice[setup]{
		{"none", 1, nil},
		{"header", 1, func(s *setup) { s.guard = headerGuard }},
		{"req.token", 1, func(s *setup) { s.guard = tokenGuard }},
		{"ctx.ask", 2, func(s *setup) { s.guard = askingGuard }},
		{"ctx.ask with a body", 2, func(s *setup) { s.guard = postingGuard }},
		{"ctx.ask with large responses", 1, func(s *setup) { s.guard = listingGuard }},
		{"forward authentication", 1, func(s *setup) { s.guard = forwardingGuard }},
	}},
	{"calls", []choice[setup]{
		{"short", 1, nil},
		{"long", 1, func(s *setup) { s.prologue = "' '.repeat(20000);" }},
	}},
	{"rollback", []choice[setup]{
		{"default", 2, nil},
		{"early", 1, func(s *setup) { s.set("script.rollback.min_errors: 2") }},
		{"never", 2, func(s *setup) { s.set(noRollback) }},
	}},
	{"version", []choice[setup]{
		{"good", 2, func(s *setup) { s.versions = []version{{}} }},
		{"on probation", 2, func(s *setup) { s.versions = []version{{}, {}} }},
		{"adds the guard", 2, func(s *setup) { s.versions = []version{{unguarded: true}, {}} }},
		{"throws", 3, func(s *setup) { s.versions = []version{{}, {bug: throws}} }},
		{"throws, saved under load", 2, func(s *setup) { s.versions = []version{{}, {bug: throws, underLoad: true}} }},
		{"throws after its own subrequest", 2, func(s *setup) { s.versions = []version{{}, {bug: s.guard.wrongSubrequest + throws}} }},
		{"second faulty save", 2, func(s *setup) { s.versions = []version{{}, {bug: throws}, {bug: returnsNonsense}} }},
		{"throws after a correction", 2, func(s *setup) { s.versions = []version{{obsolete: true}, {used: true}, {bug: throws}} }},
		{"loops", 2, func(s *setup) { s.saveSlowVersion(loops) }},
		{"stalls", 2, func(s *setup) { s.saveSlowVersion(stalls) }},
	}},
	{"declaration", []choice[setup]{
		{"none, unless a bug needs a fallback", 1, func(s *setup) { s.declareGuard() }},
		{"script.guard, unless a bug needs a fallback", 2, func(s *setup) { s.declareGuard("script.guard: true") }},
	}},
	{"edits of both files", []choice[setup]{
		{"none", 4, nil},
		{"script first", 1, func(s *setup) { s.edit(edit{scriptFile}, edit{configurationFile}) }},
		{"configuration first", 1, func(s *setup) { s.edit(edit{configurationFile}, edit{scriptFile}) }},
		{"together", 1, func(s *setup) { s.edit(edit{configurationFile, scriptFile}) }},
		{"with a typing error in the script", 1, func(s *setup) { s.edit(edit{configurationFile, mistypedScript}, edit{scriptFile}) }},
		{"with a typing error in the configuration", 1, func(s *setup) { s.edit(edit{mistypedConfiguration, scriptFile}, edit{configurationFile}) }},
	}},
	{"shadow", []choice[setup]{
		{"none", 3, nil},
		{"the same", 1, func(s *setup) { s.shadow = &version{} }},
		{"without the guard", 1, func(s *setup) { s.shadow = &version{unguarded: true} }},
		{"throws", 1, func(s *setup) { s.shadow = &version{bug: s.guard.wrongSubrequest + throws} }},
	}},
	{"script.body", []choice[setup]{
		{"1 KiB", 2, func(s *setup) { s.bodyLimit = 1 << 10 }},
		{"20 kB", 3, func(s *setup) { s.bodyLimit = 20_000 }},
		{"100 kB", 4, func(s *setup) { s.bodyLimit = 100_000 }},
		{"1 MiB", 1, func(s *setup) { s.bodyLimit = 1 << 20 }},
	}},
	{"max_body", []choice[setup]{
		{"none", 4, nil},
		{"script.body", 1, func(s *setup) { s.maxBody = s.bodyLimit }},
		{"64 KiB", 1, func(s *setup) { s.maxBody = 64 << 10 }},
	}},
	{"buffer", []choice[setup]{
		{"none", 3, nil},
		{"all clusters", 1, func(s *setup) { s.buffered = clusters }},
		{"only after `on`, and for copies", 1, func(s *setup) { s.buffered = []string{"spare", "archive", "mirror"} }},
		{"all clusters, with a disk", 1, func(s *setup) { s.bufferOnDisk(clusters...) }},
		{"only after `on`, and for copies, with a disk", 1, func(s *setup) { s.bufferOnDisk("spare", "archive", "mirror") }},
	}},
	{"buffer_responses", []choice[setup]{
		{"none", 1, nil},
		{"all clusters", 1, func(s *setup) { s.buffersResponses = true }},
	}},
	{"compress", []choice[setup]{
		{"none", 1, nil},
		{"gzip", 1, func(s *setup) { s.compresses = true }},
	}},
	{"tls.acme", []choice[setup]{
		{"none", 3, nil},
		{"with the authority down", 1, func(s *setup) { s.answersChallenges = true }},
	}},
	{"limits.buffers", []choice[setup]{
		{"ample", 9, func(s *setup) { s.set(ampleBuffers) }},
		{"scarce", 1, (*setup).makeBuffersScarce},
	}},
	{"backend protocol", []choice[setup]{
		{"HTTP/1.1", 4, nil},
		{"HTTP/1.1 over TLS", 1, func(s *setup) { s.backendProtocol = protocol{tls: true} }},
		{"HTTP/2", 2, func(s *setup) { s.backendProtocol = protocol{http2: true} }},
		{"HTTP/2 with one stream", 1, func(s *setup) { s.backendProtocol = protocol{http2: true, streams: 1} }},
		{"both versions over TLS", 1, func(s *setup) { s.backendProtocol = protocol{http2: true, tls: true, alsoHTTP1: true} }},
		{"HTTP/2 over TLS", 1, func(s *setup) { s.backendProtocol = protocol{http2: true, tls: true} }},
	}},
	{"retry_on", []choice[setup]{
		{"none", 1, nil},
		{"503", 3, func(s *setup) { s.retryOn = "503" }},
	}},
	{"cassette mode", []choice[setup]{
		{"auto", 4, func(s *setup) { s.cassetteMode = "auto" }},
		{"record", 1, func(s *setup) { s.cassetteMode = "record" }},
		{"play", 1, func(s *setup) { s.cassetteMode = "play" }},
	}},
	{"drain", []choice[setup]{
		{"none", 4, nil},
		{"during requests", 1, func(s *setup) { s.drains = true; s.set("shutdown.drain: 0s") }},
	}},
	{"TCP listener", []choice[setup]{
		{"none", 6, nil},
		{"in front", 1, func(s *setup) { s.hop = &tcpHop{} }},
		{"with a delay", 1, func(s *setup) { s.hop = &tcpHop{fault: `{ "jitter": "2ms", "rate": 100000000 }`} }},
	}},
	{"service", []choice[setup]{
		{"none", 4, nil},
		{"called by another sidecar", 1, func(s *setup) { s.called = true }},
	}},
	{"outbound tunnels", []choice[setup]{
		{"inspected", 1, nil},
		{"intercepted", 2, func(s *setup) { s.intercepts = true }},
	}},
	{"access log", []choice[setup]{
		{"off", 1, func(s *setup) { s.set("log.access.mode: off") }},
		{"all", 1, func(s *setup) { s.set("log.access.mode: all") }},
	}},
	{"tracing", []choice[setup]{
		{"off", 2, nil},
		{"a sample", 1, func(s *setup) { s.samplingRate = "0.1" }},
		{"all, with a secret in rewritten paths", 2, func(s *setup) { s.samplingRate = "1"; s.declareSecret() }},
	}},
	{"socket buffers", []choice[setup]{
		{"not counted", 2, nil},
		{"bounded", 1, func(s *setup) { s.socketUsage = socketUsage{30} }},
		{"bounded at times", 1, func(s *setup) { s.socketUsage = socketUsage{50, 0, 30} }},
	}},
}

const (
	noRollback   = "script.rollback.error_rate: 100%"
	ampleBuffers = "limits.buffers: 1GiB"
)

// saveSlowVersion saves a bug together with a short timeout. The fallback keeps its long one, which a
// busy machine does not reach.
func (s *setup) saveSlowVersion(bug string) {
	s.versions = []version{{}, {bug: bug, timeout: 50 * time.Millisecond}}
	s.set(noRollback)
}

// makeBuffersScarce avoids a deadlock with logHook. A stalled call keeps the memory of its parsed responses, and
// the hook ends the stall only after the fallback has parsed them too.
func (s *setup) makeBuffersScarce() {
	if s.guard == listingGuard && s.lastBug() == stalls {
		s.set(ampleBuffers)
		return
	}
	s.set("limits.buffers: 2MiB")
	s.disturbed = true
}

// lastBug returns the bug of the version that is saved last; empty if it works.
func (s *setup) lastBug() string { return s.versions[len(s.versions)-1].bug }

// declareGuard applies settings for a guard, unless a bug needs a fallback.
func (s *setup) declareGuard(settings ...string) {
	if s.lastBug() != "" {
		settings = []string{"script.guard: false", "script.on_error: fail"}
	}
	s.set(settings...)
}
