package combined

import (
	"fmt"
	"net/http"
	"strings"
)

// revalidate makes a GET conditional, and a working backend answer it with a 304 that has neither Vary nor
// Cache-Control. Folders and cassettes judge conditions themselves.
func (r *request) revalidate() {
	if r.method != http.MethodGet || r.isFile || r.cluster == "taped" || r.stopped || r.backend.status != http.StatusOK {
		return
	}
	r.header.Set("If-None-Match", `"stored"`)
	r.backend.status, r.status, r.download = http.StatusNotModified, http.StatusNotModified, message{}
	if !r.editsResponse {
		r.editResponse()
	}
}

func cacheHeadersAreKept(x *exchange) error {
	got := x.response.header
	vary, control := strings.Join(got.Values("Vary"), ", "), got.Get("Cache-Control")
	switch {
	case x.response.cluster() == "":
	case x.response.status == http.StatusNotModified:
		if vary != "" || control != "" {
			return fmt.Errorf("the 304 has Vary %q and Cache-Control %q", vary, control)
		}
	case got.Get(editedHeader) != "" && (!strings.Contains(vary, "Cookie") || control != "private"):
		return fmt.Errorf("the edited response has Vary %q and Cache-Control %q", vary, control)
	}
	return nil
}
