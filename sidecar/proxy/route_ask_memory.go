package proxy

import (
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/http1"
)

const (
	// smallResponse is the size, in bytes, up to which the body of a subrequest's response needs no claim.
	smallResponse = 64 << 10
	// chunkFraming is enough for the framing of one chunk, and the last chunk after it.
	chunkFraming = 32
)

// claimFilter lets a large response to Ask wait for memory before more of it is read.
type claimFilter struct {
	bodyFilter
	x   *exchange
	sub *subrequest

	received int64 // received counts the bytes of the body.
	claimed  int64
	waited   time.Duration
}

// mayNeedClaim reports whether the response is for Ask, and may be large.
func (x *exchange) mayNeedClaim() bool {
	if x.client.asked == nil {
		return false
	}
	body := x.resp.Body()
	return body.Kind != http1.None && (body.Kind != http1.Length || body.Length > smallResponse)
}

func (f *claimFilter) write(data []byte) error {
	if size := f.sizeFor(data); size > f.claimed {
		if !f.claim(size - f.claimed) {
			f.sub.noRoom = true
			return clientGone(budget.ErrNoRoom) // which does not count against the backend
		}
		f.claimed = size
		f.sub.response = append(make([]byte, 0, size), f.sub.response...)
	}
	f.received += int64(len(data))
	return f.bodyFilter.write(data)
}

// sizeFor returns the size of the claim that the response needs with its next piece. Without a length, it doubles.
func (f *claimFilter) sizeFor(data []byte) int64 {
	stored, piece := int64(len(f.sub.response)+len(f.x.out)), int64(len(data))
	switch body := f.x.resp.Body(); {
	case body.Kind == http1.Length:
		return stored + min(body.Length-f.received, f.sub.most-stored)
	case f.received+piece <= smallResponse || stored+piece+chunkFraming <= f.claimed:
		return f.claimed
	}
	return min(2*(stored+piece), f.sub.most)
}

// claim reports whether the request has got more bytes. All waits of a response share Limits.HeadTimeout. A wait
// frees the slot at the backend, which the request that holds the memory may need for its second subrequest.
func (f *claimFilter) claim(bytes int64) bool {
	s, limits, cluster := f.x.server, &f.x.settings.Limits, f.x.decision.Cluster.Name()
	granted := s.budget.Responses.Grow(f.sub.claim, cluster, bytes)
	if !isClosed(granted) && f.mayWait() {
		began := s.clock()
		if f.x.Await(granted, nil, limits.HeadTimeout-f.waited) != nil {
			return false
		}
		waited := s.clock() - began
		f.waited += waited
		f.sub.until += waited
	}
	if !isClosed(granted) {
		s.warnings.Warn("large response "+cluster, logrus.Fields{"cluster": cluster, "limit": limits.Memory}, budget.ErrNoRoom.Error())
		return false
	}
	return true
}

// mayWait reports whether the waiting responses leave enough of the share of subrequests for others.
func (f *claimFilter) mayWait() bool {
	share := f.x.server.budget.Subrequests.Size()
	return int64(f.sub.claim.WaitingBefore())*askCost < share-share/budget.SmallResponsesDivisor
}

// MemoryClaims returns the memory that the request holds for large responses to its subrequests.
func (r *Request) MemoryClaims() *budget.Claims { return &r.claims }
