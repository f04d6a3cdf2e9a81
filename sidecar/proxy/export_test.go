package proxy

// InjectableTunnels returns the number of tunnels that ReviewTunnels visits.
func (s *Server) InjectableTunnels() int { return len(s.injectable.list()) }

// KeptBodies returns the bytes that kept request bodies take of the memory limit.
func (s *Server) KeptBodies() int64 { return s.budget.Bodies.Taken() }

// PlansSweep reports whether the drain of the app will look at the connections again.
func (s *Server) PlansSweep() bool { return s.appDrain.Load().planned.Load() }

// HeldByUpload returns the memory that the backlog would count for an upload of the request.
func (r *Request) HeldByUpload() int64 {
	x := new(forwarding)
	x.client, x.upload.x = r.client, x
	return x.upload.held()
}
