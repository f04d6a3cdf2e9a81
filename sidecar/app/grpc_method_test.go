package app_test

import (
	"net/http"
	"testing"
)

func TestOnlyAPOSTIsAGRPCCall(t *testing.T) {
	t.Parallel()
	s := startScript(t, `function route() { return { respond: { status: 403 } }; }`, "clusters: { one: { backends: "+list(newBackend(t, "one"))+" } }\n")
	client := overHTTP2(t)
	for method, want := range map[string]int{"POST": http.StatusOK, "GET": 403, "HEAD": 403, "PUT": 403, "DELETE": 403, "OPTIONS": 403} {
		if status, _ := s.call(t, client, method, "/", "", "Content-Type", "application/grpc"); status != want {
			t.Errorf("%s got %d, want %d", method, status, want)
		}
	}
}
