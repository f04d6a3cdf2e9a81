//go:build integration && linux

package host

import (
	"io"
	"net/http"
	"os"
	"time"
)

// runApp is the app as a process that the sidecar runs. SIGTERM ends it at once.
func runApp() error {
	return http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), http.HandlerFunc(serveApp))
}

// serveApp takes some time for each request, so that a stop meets several in progress.
func serveApp(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	<-time.After(100 * time.Millisecond)
	io.WriteString(w, "app")
}
