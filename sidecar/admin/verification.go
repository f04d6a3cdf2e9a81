package admin

import (
	"context"
	"net/http"
	"time"
)

const (
	verifyPath       = "/verify"
	verifyMirrorPath = "/verify/mirror"
	resetVerifyPath  = "/verify/reset"
)

// Verification is the response to GET /verify.
type Verification struct {
	OK       bool     `json:"ok"`       // the files are active, and their script has decided a request and failed on none
	File     string   `json:"file"`     // file of the active script; empty if there is none
	Version  string   `json:"version"`  // its version
	Requests uint64   `json:"requests"` // requests that were counted, without health checks
	Failed   uint64   `json:"failed"`   // of these, requests on which it has failed
	Reasons  []string `json:"reasons"`  // why `ok` is false
	Warnings []string `json:"warnings"` // problems that do not affect `ok`

	Since time.Time `json:"since,omitzero"` // when the counts began

	Mirrors []MirrorStatus `json:"mirrors,omitempty"` // with --mirror: the copies since the start or the last reset; `ok` then judges them too
}

// verifyRoute returns the endpoint for [Options].Verify.
func verifyRoute(verify func(Reader) Verification) route {
	return route{method: http.MethodGet, path: verifyPath, handle: func(w http.ResponseWriter, r *http.Request) {
		writeVerification(w, verify(readerOf(r)))
	}}
}

// verifyMirrorsRoute returns the endpoint for [Options].VerifyMirrors. It has a path of its own, because a
// sidecar that does not know a parameter would ignore it, and pass.
func verifyMirrorsRoute(verify func(context.Context, Reader) Verification) route {
	return route{method: http.MethodGet, path: verifyMirrorPath, lasts: true, handle: func(w http.ResponseWriter, r *http.Request) {
		writeVerification(w, verify(r.Context(), readerOf(r)))
	}}
}

func writeVerification(w http.ResponseWriter, v Verification) {
	v.Reasons, v.Warnings = orEmpty(v.Reasons), orEmpty(v.Warnings)
	writeJSON(w, http.StatusOK, v)
}

// Verify returns whether the script in the sidecar's files has decided requests without a failure.
func (c Client) Verify(ctx context.Context) (Verification, error) { return c.verify(ctx, verifyPath) }

// VerifyMirrors is Verify, and also requires that the mirrors have responded like the clusters that served the clients.
func (c Client) VerifyMirrors(ctx context.Context) (Verification, error) {
	return c.verify(ctx, verifyMirrorPath)
}

func (c Client) verify(ctx context.Context, path string) (Verification, error) {
	var v Verification
	err := c.do(ctx, call{method: http.MethodGet, path: path, timeout: writeTimeout}, &v)
	return v, err
}

// resetVerifyRoute returns the endpoint for [Options].ResetVerify.
func resetVerifyRoute(reset func()) route {
	return route{method: http.MethodPost, path: resetVerifyPath, handle: func(w http.ResponseWriter, _ *http.Request) {
		reset()
		writeJSON(w, http.StatusOK, struct{}{})
	}}
}

// ResetVerify makes Verify count only the requests that follow.
func (c Client) ResetVerify(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodPost, path: resetVerifyPath, timeout: writeTimeout}, new(struct{}))
}
