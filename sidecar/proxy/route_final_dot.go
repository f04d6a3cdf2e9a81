package proxy

import (
	"bytes"
	"fmt"

	"outrider/sidecar/internal/wire/http1"
)

// DropFinalDot says that the router has checked the host without its final dot, so the backend has to get
// it that way too: nginx ignores the dot, but Caddy takes it for another site. The router still sees the
// request as received. The app's own calls stay as they are, on whichever listener they arrive.
func (r *Request) DropFinalDot() {
	isCall := r.listener.FromApp || r.destination.Form != 0
	if !isCall && len(finalDots(r.req.Authority.Of(r.head))) > 0 {
		r.dropsDot.Store(true)
	}
}

// asChecked returns a host[:port] for a subrequest. If it names the request's host, it is spelled as the router
// has checked it so far, so that the server that is asked decides on the name that the backend gets.
func (r *Request) asChecked(authority string) string {
	if !r.dropsDot.Load() {
		return authority
	}
	name := bareName([]byte(authority))
	if !bytes.EqualFold(name, bareName(r.req.Authority.Of(r.head))) {
		return authority
	}
	return string(name) + authority[len(name)+len(finalDots([]byte(authority))):]
}

// applyFinalDot replaces the head after routing, if the router has called DropFinalDot.
func (r *Request) applyFinalDot() {
	if r.dropsDot.Load() {
		r.useCheckedHead()
	}
}

func (r *Request) useCheckedHead() {
	expects, closes := r.req.ExpectContinue, r.req.Close // these may differ from the head by now
	if err := r.parseAgain(r.checkedHead()); err != nil {
		panic(fmt.Sprintf("cannot parse a request head without the final dot of its host: %v", err))
	}
	r.req.ExpectContinue, r.req.Close = expects, closes
	r.dropsDot.Store(false)
}

// checkedHead returns a copy of the head with the host as the router has checked it. A trusted proxy
// repeats the client's host in X-Forwarded-Host, which some frameworks prefer to Host.
func (r *Request) checkedHead() []byte {
	if !r.dropsDot.Load() {
		return bytes.Clone(r.head)
	}
	name := bareName(r.req.Authority.Of(r.head))
	head, copied := make([]byte, 0, len(r.head)), 0
	dropIn := func(hosts http1.Span) {
		at := int(hosts.Start)
		for item := range bytes.SplitSeq(hosts.Of(r.head), []byte(",")) {
			if host := bytes.TrimSpace(item); bytes.EqualFold(bareName(host), name) {
				end := at + bytes.Index(item, host) + len(bareName(host))
				head, copied = append(head, r.head[copied:end]...), end+len(finalDots(host))
			}
			at += len(item) + len(",")
		}
	}
	if r.req.Authority.Start < r.req.Target.End {
		dropIn(r.req.Authority)
	}
	for _, f := range r.req.Fields {
		if f.ID == http1.Host || f.ID == http1.XForwardedHost && r.listener.Forwarded != Off {
			dropIn(f.Value)
		}
	}
	return append(head, r.head[copied:]...)
}

// bareName returns the name in host[:port] without its final dots, unless it has nothing else. Of an IPv6
// address it returns only the start, which ends in no dot.
func bareName(authority []byte) []byte {
	host, _, _ := bytes.Cut(authority, []byte(":"))
	if name := bytes.TrimRight(host, "."); len(name) > 0 {
		return name
	}
	return host
}

// finalDots returns the dots that follow bareName.
func finalDots(authority []byte) []byte {
	dots, _, _ := bytes.Cut(authority[len(bareName(authority)):], []byte(":"))
	return dots
}
