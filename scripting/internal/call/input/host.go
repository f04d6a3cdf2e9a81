package input

import "strings"

// ReadHostName returns req.host. Records and copies keep the host as received, which req.origin needs.
//
// Some backends ignore a final dot, and others take it for another site. So a request that has the method
// DropFinalDot is told that the script has seen the name without it.
func ReadHostName(r Request, n *Inputs) string {
	host := PropHost.Read(r, n)
	name := WithoutFinalDot(host)
	if len(name) < len(host) {
		if forwarded, ok := r.(interface{ DropFinalDot() }); ok {
			forwarded.DropFinalDot()
		}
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
