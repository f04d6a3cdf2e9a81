// Package combined tests features in combination, on a whole sidecar in the test's process and
// with real sockets.
//
// A seed determines a scenario: the setup of one sidecar, and requests that it serves concurrently.
// Each is made by drawing one choice from every dimension of a table. Bystanders send plain requests
// meanwhile. Whatever is drawn, these invariants hold:
//
//   - A backend gets exactly the client's bytes, or a visibly broken request.
//   - A client gets exactly the backend's bytes, or a visibly broken response.
//   - A POST arrives at most once, unless the script asks for more.
//   - A request that the guard refuses never arrives. It gets 503 if the keys of its token's issuer are missing.
//   - A host loses its final dot if the script has checked it.
//   - A request that comes back to the sidecar is forwarded only to the app, and each pass is counted.
//   - No backend gets more than max_body, and one of a buffering cluster always gets a length.
//   - PHP gets a whole body, or no request.
//   - An undisturbed request, such as a bystander's, ends as the script has decided.
//   - No edit of script and configuration fails a request, and files that agree become active.
//   - Assertions see exactly the client's bytes, or know that they lack some.
//   - A backend's 304 gains neither Vary nor Cache-Control.
//   - No span is lost, and none shows a declared secret.
//   - Afterwards no request, buffer, socket or goroutine is left.
//
// On Linux, a second test checks these invariants through an outage of the network to the backends, for each
// transport. Bystanders wait for responses and hold streams open, while other clients abort, vanish or do not read.
//
// Another test gives the drawn setups little memory, and one party that stalls with more than that: a hung
// backend, unfinished uploads, or visitors that do not read. Bystanders must be served, and all memory returned.
//
// A third lets clients stall in large downloads from clusters with buffer_responses. The backends must finish.
//
// # Running it
//
//	go test -race ./sidecar/app/combined                       # a sample of the fixed seeds
//	TEST_SWEEP=1 go test -race ./sidecar/app/combined          # all of them
//	go test -race ./sidecar/app/combined -timeout 0 -for 10m   # fresh seeds
//	go test -race ./sidecar/app/combined -seed 17 -count 20    # one scenario
//
// A seed does not determine the order of concurrent events, so a failure may need several runs.
//
// # Adding a feature
//
// Add one row to setupDimensions if the feature belongs to the whole sidecar, or to
// requestDimensions if it differs between requests. A row has a name, a weight, and a function that
// switches the feature on and says how that changes the result:
//
//	{"timeout", 1, func(r *request) { r.effect("timeout: 20"); r.disturbed = true }},
//
// Rows of one dimension exclude each other; a feature that combines with all of them is a new
// dimension. If the feature promises something new, add a row to invariants as well. A full sweep fails
// if the fixed seeds never draw a row.
package combined
