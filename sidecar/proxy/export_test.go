package proxy

// InjectableTunnels returns the number of tunnels that ReviewTunnels visits.
func (s *Server) InjectableTunnels() int { return len(s.injectable.list()) }
