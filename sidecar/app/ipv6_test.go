//go:build integration

package app_test

import (
	"fmt"
	"net"
	"net/http"
	"testing"
)

func TestLocalhostIsReachedOverIPv6(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp6", "[::1]:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("six")) })}
	go func() { _ = server.Serve(ln) }()
	t.Cleanup(func() { _ = server.Close() })
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	for _, check := range []string{"tcp", "off"} {
		s := start(t, fmt.Sprintf("clusters:\n  one:\n    backends: [\"localhost:%s\"]\n    check: { type: %s }\n", port, check))
		s.awaitReady()
		if a := s.get("/"); a.body != "six" {
			t.Errorf("with check %s: %+v", check, a)
		}
		if all := s.Status().Clusters[0].Backends; len(all) != 1 {
			t.Errorf("with check %s it is %d backends", check, len(all))
		}
	}
}
