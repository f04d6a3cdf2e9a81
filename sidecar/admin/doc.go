// Package admin serves the status and the admin API of a running sidecar. It contains the two
// HTTP handlers, their server, the token that protects them, and the client for the command line.
//
// [StatusHandler] is for probes and Prometheus: it serves GET and HEAD on /livez, /readyz and
// /metrics without a token. [WithDrainHook] adds GET /drain, which has a token of its own.
//
// [Handler] is the admin API:
//
//	GET  /status           a [Status]
//	GET  /clusters         the part of it about clusters, a [ClustersStatus]
//	GET  /health           a [HealthStatus]
//	GET  /peers            a [PeersStatus]
//	GET  /services         a [ServicesStatus]
//	GET  /config           a [ConfigText], without possible secrets
//	GET  /traffic          a [TrafficStatus]
//	GET  /verify           a [Verification]
//	GET  /verify/mirror    one that includes the mirrors
//	POST /verify/reset     begins its counts again
//	GET  /events           a [SharedState] every second, the same one for all clients
//	GET  /tap              *  [TapStatus] events with finished requests
//	GET  /requests         *  a [RequestsStatus] of the recorded requests that the parameters select:
//	                       cluster, method, path (* stands for any text), status (503, 5xx or failed), id,
//	                       since (5s, or a time). With count=3 it waits until three match, at most for
//	                       timeout=2s, and responds with 404 if more or fewer do; count=3+ allows more.
//	                       422: the record cannot tell. Where overrides are allowed, header.NAME,
//	                       query.NAME, json.NAME and form.NAME select as well
//	DELETE /requests       forgets them, and the failures
//	GET  /failures         *  a [FailuresStatus]: the failed requests of the last four minutes, by reason,
//	                       and overdue requests
//	GET  /overrides        *  an [OverridesStatus]
//	POST /overrides        takes an [Override], returns an [OverrideStatus] with its id; only with
//	                       admin.overrides or dev in the configuration
//	DELETE /overrides/ID   ends one, DELETE /overrides all; returns an [OverridesStatus] of the ended ones
//	GET  /script           *  a [ScriptText]
//	GET  /decisions        *  recorded decisions as JSON lines; ?id= selects one request
//	GET  /explain?id=      *  an [Explanation] of the recorded requests with this id, and their [Trail]
//	POST /explain          takes an [ExplainRequest], returns an [Explanation]
//	POST /script/validate  takes a [Draft], returns a [DraftReport]
//	POST /script           takes a [Draft], saves and activates it; only with [Options].Edit
//	POST /reload           loads the current files, with ?force=true despite a missing cluster, returns {"config": [ConfigStatus]}
//	POST /refresh          the same, but respects rollbacks and script.stagger
//	POST /rollback         activates the previous script, or ?version=V, returns {"script": [ScriptStatus]}
//	POST /drain, /undrain  moves clients and peers away from the app, or ends
//	                       that; returns a [DrainStatus]
//	POST /cassettes/rewind rewinds all cassettes, or that of ?cluster=NAME; returns a [RewindStatus]
//	POST /invite           an [Invitation], with a one-time code
//	POST /session          takes a [SessionRequest], signs in a browser
//	GET  /debug/pprof/     *  Go's profiles; only with [Options].Pprof
//
// Endpoints with * reveal request data or memory, so they need the token even where other read
// requests do not. /events and /tap send server-sent events and end after five minutes; at most
// 256 can be open. GET / is the dashboard, which uses the same API.
//
// A failed request returns {"error": "..."} with a sentence that says what to do:
//
//	400  invalid body or parameter
//	401  the token is missing or invalid
//	403  the Origin header does not match the Host header, or the configuration forbids it
//	404  no such endpoint; "paths" lists the existing ones; or what was asked for does not exist
//	405  wrong method; Allow lists the supported ones
//	413  the body is larger than 1 MiB
//	415  the body is not application/json
//	421  the Host header is neither localhost nor in admin.hosts
//	422  the sidecar refused the operation; nothing has changed
//	429  more than ten invalid tokens within a second; the valid token is still accepted
//	503  256 event streams are open
//
// Errors that net/http detects before it calls a handler, such as a malformed request head, are
// plain text.
//
// # Authorization
//
// A sidecar shares its loopback interface with an app that processes untrusted requests, so a
// connection from loopback is not proof of authorization. Every method except GET and HEAD needs
// the header
//
//	Authorization: Bearer TOKEN
//
// and read requests need it too, unless the listener is bound to a loopback address. A response
// to a read request without a valid token or session lacks the lines that errors quote from files.
//
// A browser cannot send that header for a link. It signs in with a one-time code that is valid
// for an hour ([Sessions]). It then gets a cookie (HttpOnly, SameSite=Strict) that replaces the
// token for read requests, except for profiles. Write requests also need a key in the header
// field Outrider-Key, which only the dashboard's page knows: cookies are shared between ports, so
// the app next to the sidecar could receive the cookie, or cause requests with it.
//
// The API must also resist requests that other web pages cause in a browser on the same machine.
// The Host check prevents DNS rebinding, because such a request still contains the attacker's
// host name; an IP address cannot be rebound and is accepted. The Origin check rejects requests
// from pages of other origins, except those for the dashboard's static files. No write request is a
// "simple" request of the Fetch standard
// (https://fetch.spec.whatwg.org/#cors-safelisted-request-header), which browsers send without a
// preflight request: Authorization is not a safelisted header, and application/json is not a
// safelisted type. The preflight request, OPTIONS, is never approved.
package admin
