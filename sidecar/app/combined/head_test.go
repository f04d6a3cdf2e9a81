package combined

import "net/http"

// askForHead turns a GET that a working backend answers into a HEAD. The connection to that backend, which bystanders
// share, ends after the HEAD of an event stream, and stays after the others.
func (r *request) askForHead() {
	if r.method != http.MethodGet || r.isFile || r.stopped || r.disturbed || r.backend.status != http.StatusOK {
		return
	}
	r.method, r.download = http.MethodHead, message{chunked: r.download.chunked}
}
