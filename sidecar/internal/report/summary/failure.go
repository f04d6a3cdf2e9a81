package summary

import (
	"net/http"
	"strconv"
)

// FailedDespiteStatus reports whether the request failed although its HTTP status is below 500: a gRPC
// call ended with a server error, or a response that is not a tunnel or event stream was truncated, by the
// backend or for lack of memory.
func (r *Request) FailedDespiteStatus() bool {
	if r.Status == 0 || r.Status >= http.StatusInternalServerError {
		return false
	}
	truncated := r.By == ByBackend || r.By == ByProxy && r.ErrorType == "http_response_incomplete"
	return IsGRPCServerError(r.GRPC) && !r.Excused || truncated && !r.Stream
}

// AbandonedInHead reports whether the client left before it had sent a complete head. It has asked
// for nothing, so the lack of a response is no failure.
func (r *Request) AbandonedInHead() bool {
	return r.Status == 0 && r.By == ByClient && r.Phase == Reading
}

// IsGRPCServerError reports whether a gRPC status is an error of the server
// (https://opentelemetry.io/docs/specs/semconv/rpc/grpc/).
func IsGRPCServerError(status string) bool {
	switch status {
	case "2", "4", "12", "13", "14", "15": // UNKNOWN, DEADLINE_EXCEEDED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE, DATA_LOSS
		return true
	}
	return false
}

// GRPCName returns the name of the gRPC status, such as UNAVAILABLE for "14", or the status if it has none.
func (r *Request) GRPCName() string {
	names := [...]string{
		"OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED",
		"FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
	}
	if code, err := strconv.Atoi(r.GRPC); err == nil && code >= 0 && code < len(names) {
		return names[code]
	}
	return r.GRPC
}
