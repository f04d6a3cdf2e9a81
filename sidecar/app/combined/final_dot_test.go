package combined

import (
	"fmt"
	"strings"
)

// sendFinalDot makes the client end its host with a dot. Calls of the app keep the host of their tunnel.
func (r *request) sendFinalDot() { r.finalDot = !r.protocol.outbound }

// readHostWithFinalDot also makes the script read req.host, which must lack the dot.
func (r *request) readHostWithFinalDot() {
	r.sendFinalDot()
	r.readsHost = true
}

// spell returns the value of the Host header on a connection to this host.
func (r *request) spell(host string) string {
	if r.finalDot {
		return host + "."
	}
	return host
}

func hostIsAsChecked(x *exchange) error {
	for _, a := range x.arrived() {
		forwarded := a.header.Get("X-Forwarded-Host")
		hasDot := strings.HasSuffix(a.host, ".") || strings.HasSuffix(forwarded, ".")
		if hasDot && x.readsHost {
			return fmt.Errorf("cluster %s got %q and %q, but the script has read the host without a dot", a.cluster, a.host, forwarded)
		}
	}
	return nil
}
