package proxy

import "sync/atomic"

// reserveShare takes bytes from the memory limit for something that may take most of it in total, which
// taken counts. It reports false if they do not fit. There is no limit if most is 0.
func (s *Server) reserveShare(taken *atomic.Int64, bytes, most int64) bool {
	if taken.Add(bytes) <= most || most == 0 {
		if s.loop.Reserve(bytes) {
			return true
		}
	}
	taken.Add(-bytes)
	return false
}

func (s *Server) releaseShare(taken *atomic.Int64, bytes int64) {
	taken.Add(-bytes)
	s.loop.Release(bytes)
}
