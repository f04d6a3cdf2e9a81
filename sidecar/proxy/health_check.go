package proxy

import (
	"net/http"
	"slices"
)

// checkAgents are the beginnings of the User-Agent of health checks: those of this program,
// Kubernetes, the load balancers of AWS, Google and Azure, Route 53, Envoy and Consul.
//
//nolint:gochecknoglobals // immutable table
var checkAgents = []string{
	"outrider-check", "kube-probe/", "ELB-HealthChecker/", "GoogleHC/", "Load Balancer Agent", "Edge Health Probe",
	"Amazon-Route53-Health-Check-Service", "Envoy/HC", "Consul Health Check",
}

// GRPCHealthPath is the path of health checks by gRPC.
const GRPCHealthPath = "/grpc.health.v1.Health/Check"

// DeclaresHealthCheck reports whether the request identifies itself as a health check, by its
// User-Agent or its gRPC method. Any client can do that, so it must grant nothing.
func (r *Request) DeclaresHealthCheck() bool {
	agent := r.otherField("user-agent")
	for _, known := range checkAgents {
		if len(agent) >= len(known) && agent[0] == known[0] && string(agent[:len(known)]) == known {
			return true
		}
	}
	return string(r.path()) == GRPCHealthPath
}

// IsGRPCHealthCheck reports whether the request is a gRPC call of GRPCHealthPath.
func (r *Request) IsGRPCHealthCheck() bool { return string(r.path()) == GRPCHealthPath && r.isGRPC() }

// IsHealthCheck reports whether the request is probably a health check: it declares itself as one,
// or reads one of Settings.CheckPaths. A call of the app is none.
func (r *Request) IsHealthCheck() bool {
	if r.destination.Form != 0 {
		return false
	}
	path := r.path()
	if !slices.ContainsFunc(r.settings.CheckPaths, func(known string) bool { return string(path) == known }) {
		return r.DeclaresHealthCheck()
	}
	switch string(r.req.Method.Of(r.head)) {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return true
	}
	return r.DeclaresHealthCheck()
}
