package input

import "strings"

// ReadHostName returns req.host. Records and copies keep the host as received, which req.origin needs.
//
// Some backends ignore a final dot, and others take it for another site. So the request is told that the script
// has seen the name without it.
func ReadHostName(r LiveRequest, n *Inputs) string {
	host := PropHost.Read(r, n)
	name := WithoutFinalDot(host)
	if len(name) < len(host) {
		r.DropFinalDot()
	}
	return name
}

// WithoutFinalDot returns a host without the dots at its end, unless it has nothing else.
func WithoutFinalDot(host string) string {
	if name := strings.TrimRight(host, "."); name != "" {
		return name
	}
	return host
}
