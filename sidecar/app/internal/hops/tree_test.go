package hops

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/admin"
)

const ms = time.Millisecond

// replica returns a sidecar, whose address is its name, an hour after its start.
func replica(name string, requests ...Request) *witness {
	service, _, _ := strings.Cut(name, "-")
	return &witness{Service: service, Name: name, Address: name, Now: time.Hour, Requests: requests}
}

// arrival returns a request to the app. It begins some milliseconds into the last minute.
func arrival(peer string, status int, began, took time.Duration) Request {
	return Request{ID: "x", Peer: peer, Cluster: "app", Status: status, Failed: status >= 500, Began: 59*time.Minute + began*ms, Took: took * ms}
}

// call returns a call of the app that was sent to these replicas.
func call(status int, began, took time.Duration, to ...string) Request {
	r := arrival("", status, began, took)
	r.Cluster, _, _ = strings.Cut(to[0], "-")
	r.FromApp, r.Tried, r.Sent = true, to, true
	return r
}

func canceled(r Request) Request {
	r.Failed, r.End = true, "client/wait"
	return r
}

func outline(trail admin.Trail) string {
	var words []string
	for _, h := range trail.Hops {
		word := fmt.Sprintf("%d:%s:%d", h.Depth, h.Replica, h.Status)
		if h.Deepest {
			word += "!"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestHopsAreArrangedByCause(t *testing.T) {
	for name, c := range map[string]struct {
		all  []*witness
		want string
	}{
		"a chain": {[]*witness{
			replica("b-1", arrival("a", 500, 2, 5)),
			replica("a-1", call(500, 1, 8, "b-1"), arrival("", 502, 0, 10)),
		}, "0:a-1:502 1:a-1:500 2:b-1:500!"},
		"a retry that succeeds": {[]*witness{
			replica("a-1", call(200, 0, 9, "b-2", "b-1")),
			replica("b-1", arrival("a", 200, 5, 1)), replica("b-2", arrival("a", 503, 1, 1)),
		}, "0:a-1:200 1:b-2:503! 1:b-1:200"},
		"two calls at once to one replica": {[]*witness{
			replica("a-1", arrival("", 500, 0, 20), call(200, 1, 9, "b-1"), call(500, 2, 9, "b-1")),
			replica("b-1", arrival("a", 500, 3, 1), arrival("a", 200, 4, 1)),
		}, "0:a-1:500 1:a-1:200 2:b-1:200 1:a-1:500 2:b-1:500!"},
		"a call back to the first replica": {[]*witness{
			replica("a-1", arrival("", 200, 0, 20), call(200, 1, 18, "b-1"), arrival("b", 200, 4, 8), call(200, 5, 5, "c-1")),
			replica("b-1", arrival("a", 200, 2, 15), call(200, 3, 12, "a-1")),
			replica("c-1", arrival("a", 200, 6, 1)),
		}, "0:a-1:200 1:a-1:200 2:b-1:200 3:b-1:200 4:a-1:200 5:a-1:200 6:c-1:200"},
		"a handled failure is deeper than the one that reached the client": {[]*witness{
			replica("a-1", arrival("", 500, 0, 20), call(200, 1, 5, "b-1"), call(500, 9, 5, "c-1")),
			replica("b-1", arrival("a", 200, 2, 3), call(503, 3, 1, "c-1")),
			replica("c-1", arrival("b", 503, 3, 1), arrival("a", 500, 10, 1)),
		}, "0:a-1:500 1:a-1:200 2:b-1:200 3:b-1:503 4:c-1:503 1:a-1:500 2:c-1:500!"},
		"a refusal causes a failure": {[]*witness{
			replica("a-1", arrival("", 500, 0, 9), call(403, 1, 5, "b-1")), replica("b-1", arrival("a", 403, 2, 1)),
		}, "0:a-1:500 1:a-1:403 2:b-1:403!"},
		"a failed call cancels a deeper one": {[]*witness{
			replica("a-1", arrival("", 500, 0, 9), canceled(call(0, 1, 5, "b-1")), call(503, 2, 1, "c-1")), replica("b-1", canceled(arrival("a", 0, 2, 4))),
		}, "0:a-1:500 1:a-1:0 2:b-1:0 1:a-1:503!"},
		"a caller gives up on a slow service": {[]*witness{
			replica("a-1", arrival("", 500, 0, 9), canceled(call(0, 1, 5, "b-1"))), replica("b-1", canceled(arrival("a", 0, 2, 4))),
		}, "0:a-1:500 1:a-1:0 2:b-1:0!"},
		"a handled 404 is no failure": {[]*witness{
			replica("a-1", arrival("", 200, 0, 9), call(404, 1, 5, "b-1")), replica("b-1", arrival("a", 404, 2, 1)),
		}, "0:a-1:200 1:a-1:404 2:b-1:404"},
		"a subrequest has no hop at its sender": {[]*witness{
			replica("auth-1", arrival("a", 401, 1, 1)), replica("a-1", arrival("", 401, 0, 9)),
		}, "0:a-1:401 1:auth-1:401!"},
	} {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			for range 50 {
				if got := outline(trailOf(c.all)); got != c.want {
					t.Fatalf("got  %s\nwant %s", got, c.want)
				}
				// Neither the sidecars' clocks nor the order and times of their reports matter.
				random.Shuffle(len(c.all), func(i, j int) { c.all[i], c.all[j] = c.all[j], c.all[i] })
				for _, w := range c.all {
					shift := time.Duration(random.Int64N(int64(time.Hour)))
					w.Now += shift + time.Duration(random.Int64N(int64(time.Second)))
					for i := range w.Requests {
						w.Requests[i].Began += shift
					}
				}
			}
		})
	}
}

func TestAMissingHopIsExplained(t *testing.T) {
	for want, change := range map[string]func(*witness){
		"b-1, which did not answer":        func(w *witness) { w.err = errors.New("refused") },
		"script.record is 0":               func(w *witness) { w.Off = true },
		"has restarted":                    func(w *witness) { w.Now = time.Second },
		"reaches back only 800ms":          func(w *witness) { w.Reach = 800 * ms },
		"the replica of b at b-1 has left": func(w *witness) { w.Address = "elsewhere" },
		"no finished request with this id": func(w *witness) { w.Reach = time.Hour },
	} {
		callee := replica("b-1")
		change(callee)
		if got := trailOf([]*witness{replica("a-1", call(200, 0, 1, "b-1")), callee}).Hops[0].Gap; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCallsWithAnotherIDAreAGapOnlyIfTheHopsExplainTooLittle(t *testing.T) {
	for name, c := range map[string]struct {
		status int
		calls  []Request
		gap    bool
	}{
		"no call has the id":            {200, nil, true},
		"a call has the id":             {200, []Request{call(200, 1, 2, "b-1")}, false},
		"a call with the id has failed": {500, []Request{call(200, 1, 2, "b-1"), call(503, 4, 2, "b-1")}, false},
		"no call explains the failure":  {500, []Request{call(200, 1, 2, "b-1")}, true},
	} {
		request := arrival("", c.status, 0, 10)
		request.Unlinked = &Unlinked{Calls: 1, ID: "y", Cluster: "b", Status: 503}
		if got := trailOf([]*witness{replica("a-1", append(c.calls, request)...)}).Hops[0].Gap; (got != "") != c.gap {
			t.Errorf("%s: the gap is %q", name, got)
		}
	}
}

func TestALongTrailKeepsItsFailure(t *testing.T) {
	all := []*witness{replica("a-0", arrival("", 500, 0, 1))}
	for i := range 6 {
		all = append(all, replica(fmt.Sprint("a-", i+1), slices.Repeat([]Request{arrival("", 200, 5, 1)}, maxReported)...))
	}
	trail := trailOf(all)
	if len(trail.Hops) != maxHops || trail.HopsOmitted != 601-maxHops || !strings.Contains(outline(trail), "a-0:500!") {
		t.Errorf("%d hops, %d omitted: %s", len(trail.Hops), trail.HopsOmitted, outline(trail))
	}
}

// Whatever two peers report, each request is listed once, below a hop that is one level higher.
func FuzzReportsYieldATree(f *testing.F) {
	f.Add(`{"requests":[{"id":"x","peer":"b","cluster":"app","tried":["b-1"],"sent":true},{"id":"x","from_app":true,"failed":true}]}`,
		`{"requests":[{"id":"x","peer":"a","tried":["a-1"],"took":-1,"began":9223372036854775807}],"omitted":-4}`)
	f.Fuzz(func(t *testing.T, a, b string) {
		all, want := []*witness{replica("a-1"), replica("b-1")}, 0
		for i, text := range []string{a, b} {
			all[i].Report, all[i].err = decodeReport([]byte(text))
			want += len(all[i].Requests)
		}
		trail, depth := trailOf(all), -1
		for _, h := range trail.Hops {
			if h.Depth > depth+1 {
				t.Fatalf("a level is skipped: %s", outline(trail))
			}
			depth = h.Depth
		}
		if len(trail.Hops) != want {
			t.Fatalf("want %d hops: %s", want, outline(trail))
		}
	})
}
