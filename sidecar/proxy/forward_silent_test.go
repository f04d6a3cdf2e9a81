package proxy_test

import (
	"strings"
	"testing"
)

func TestTheLogSaysThatABackendWithoutAnyResponseMayNotSpeakHTTP(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		if r := c.request(); !strings.HasPrefix(r.raw, "GET /silent") {
			c.write("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
		}
	})
	const silent = "GET /silent HTTP/1.1\r\nHost: a\r\n\r\n"
	log, record := logged()
	s := newSidecar(t, to(up), retries(0), record)
	hints := func() (n int) {
		for _, e := range log.AllEntries() {
			if e.Message == "a backend is closing connections without responding" && strings.Contains(e.Data["reason"].(string), "needs php: true") {
				n++
			}
		}
		return n
	}
	if a := s.ask(t, silent); a.StatusCode != 502 || hints() != 1 {
		t.Errorf("got %s and %d hints in the log", a.Status, hints())
	}
	log.Reset()
	s.ask(t, getRoot)
	if a := s.ask(t, silent); a.StatusCode != 502 || hints() != 0 {
		t.Errorf("after a response: got %s and %d hints in the log", a.Status, hints())
	}
}
