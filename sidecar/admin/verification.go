package admin

import (
	"context"
	"net/http"
)

const verifyPath = "/verify"

// Verification is the response to GET /verify.
type Verification struct {
	OK       bool     `json:"ok"`       // the files are active, and their script has decided a request and failed on none
	File     string   `json:"file"`     // file of the active script; empty if there is none
	Version  string   `json:"version"`  // its version
	Requests uint64   `json:"requests"` // requests since its activation, without health checks
	Failed   uint64   `json:"failed"`   // of these, requests on which it has failed
	Reasons  []string `json:"reasons"`  // why `ok` is false
	Warnings []string `json:"warnings"` // problems that do not affect `ok`
}

// verifyRoute returns the endpoint for [Options].Verify.
func verifyRoute(verify func() Verification) route {
	return route{method: http.MethodGet, path: verifyPath, handle: func(w http.ResponseWriter, _ *http.Request) {
		v := verify()
		v.Reasons, v.Warnings = orEmpty(v.Reasons), orEmpty(v.Warnings)
		writeJSON(w, http.StatusOK, v)
	}}
}

// Verify returns whether the script in the sidecar's files has decided requests without a failure.
func (c Client) Verify(ctx context.Context) (Verification, error) {
	var v Verification
	err := c.do(ctx, call{method: http.MethodGet, path: verifyPath, timeout: writeTimeout}, &v)
	return v, err
}
