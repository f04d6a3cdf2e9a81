package app_test

import (
	"net/url"
	"slices"
	"testing"
	"time"

	"outrider/sidecar/admin"
)

func TestAnAssertionNoticesAQueryOnAPooledConnection(t *testing.T) {
	t.Parallel()
	listeners := new(status)
	s := tested{sidecar: start(t, tcpTo("", newBackend(t, "db"))+"admin: { listen: '127.0.0.1:0' }\n", listeners.option)}
	s.api = admin.Client{Address: listeners.addresses[1], Token: "open-sesame"}
	const silent, used = "count=0&cluster=db", "a login or a ping"
	pool := openSession(t, s.addr)
	eventually(t, "the connection is open", func() bool {
		e, _ := s.Evidence(0)
		return len(slices.Collect(e.Connections)) == 1 && !e.Connecting["db"] && e.InProgress == nil
	})
	s.expect(map[string]string{silent: passes, "count=1&method=tcp": passes, silent + "&method=TCP": "1, expected: 0"})

	s.ClearRequests()
	awaitSent := func(send func()) {
		began := time.Now()
		send()
		eventually(t, "the bytes are noted", func() bool { e, _ := s.Evidence(0); return !e.LastSent["db"].Before(began) })
	}
	awaitSent(func() { pool.expect("db") })
	list, err := s.api.Requests(t.Context(), url.Values{"since": {"0s"}})
	succeed(t, err)
	s.expect(map[string]string{
		silent: used, silent + "&since=1h": used, silent + "&since=" + list.Now.Format(time.RFC3339Nano): passes,
		silent + "&method=TCP": passes, silent + "&status=failed": passes, silent + "&header.a=b": passes, "count=0": passes,
	})
	s.ClearRequests()
	s.expect(map[string]string{silent + "&since=1h": passes})

	s.override(`{"match": {"cluster": "db"}, "fault": {"hang": true}, "times": 1}`)
	awaitSent(pool.send)
	succeed(t, pool.Close())
	s.awaitEnd()
	s.expect(map[string]string{silent: used})

	succeed(t, openSession(t, s.addr).expect("db").Close())
	s.awaitEnd()
	s.expect(map[string]string{silent: "1, expected: 0", "count=0&header.a=b": passes, "count=0&json.a=b": passes})

	s.ClearRequests()
	s.override(`{"match": {"cluster": "db"}, "fault": {"hang": true}}`)
	openSession(t, s.addr).send()
	eventually(t, "the connection waits", func() bool { e, _ := s.Evidence(0); return e.Connecting["db"] })
	s.expect(map[string]string{silent: "waits for a backend"})
}
