package proxy

// InjectableTunnels returns the number of tunnels that ReviewTunnels visits.
func (s *Server) InjectableTunnels() int { return len(s.injectable.list()) }

// KeptBodies returns the bytes that kept request bodies take of the memory limit.
func (s *Server) KeptBodies() int64 { return s.keptBodies.Load() }
