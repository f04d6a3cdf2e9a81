package jwt

import "net/http"

// UseTransport replaces the network, which fake time cannot wait for.
func (v *Verifier) UseTransport(t http.RoundTripper) { v.keys.client.Transport = t }
