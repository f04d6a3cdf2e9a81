package php

import "net/netip"

// The types of records (FastCGI 1.0, 8).
const (
	beginRequest = 1
	endRequest   = 3
	params       = 4
	stdin        = 5
	stdout       = 6
	stderr       = 7
)

const (
	version    = 1
	headerSize = 8
	maxContent = 0xfff8
)

// Call holds what PHP has to know about a request besides its HTTP head.
type Call struct {
	*Program
	URI    string // URI replaces the target of the head as REQUEST_URI, unless it is empty.
	IsHead bool
	Secure bool

	Client     string
	ClientPort uint16
	Server     netip.Addr

	// Log gets what PHP reports. Decode calls it. It may be nil.
	Log func(text string)
}

func (c *Call) log(text string) {
	if c.Log != nil {
		c.Log(text)
	}
}

// Translator takes one HTTP/1.1 request that has a length, and gives the response as HTTP/1.1. One goroutine
// may call Encode while another calls Decode.
type Translator struct {
	call      Call
	sending   sending
	receiving receiving
}

// Reset prepares for a request, and keeps small buffers.
func (t *Translator) Reset(c Call) {
	*t = Translator{
		call:      c,
		sending:   sending{wire: keep(t.sending.wire), fields: t.sending.fields[:0]},
		receiving: receiving{head: keep(t.receiving.head), out: keep(t.receiving.out)},
	}
}

// keep empties b for reuse, unless it is large.
func keep(b []byte) []byte {
	const mostKept = 16 << 10
	if cap(b) > mostKept {
		return nil
	}
	return b[:0]
}
