package proxy

import "sync/atomic"

// guaranteedPart is the part of each share that is available whatever other requests hold, a quarter. A stalled
// cluster can use up the reserve, and a script still needs a subrequest or a body to route the requests of others.
const guaranteedPart = 4

// reserveShare takes bytes from the memory limit for something that may take most of it in total, which
// taken counts. It reports false if they do not fit. There is no limit if most is 0.
func (s *Server) reserveShare(taken *atomic.Int64, bytes, most int64) bool {
	total := taken.Add(bytes)
	if total <= most/guaranteedPart {
		s.budget.Charge(bytes)
		return true
	}
	if (total <= most || most == 0) && s.budget.Reserve(bytes) {
		return true
	}
	taken.Add(-bytes)
	return false
}

func (s *Server) releaseShare(taken *atomic.Int64, bytes int64) {
	taken.Add(-bytes)
	s.budget.Release(bytes)
}
