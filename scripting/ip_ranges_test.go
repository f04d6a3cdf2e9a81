package scripting

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func from(ip string) *req {
	r := get("/")
	r.ip = ip
	return r
}

// manyRanges returns distinct ranges below 100.0.0.0/6, none of which touches another.
func manyRanges(n int) (all []string) {
	for i := range n {
		all = append(all, netip.PrefixFrom(netip.AddrFrom4([4]byte{100 + byte(i>>15), byte(i >> 7), byte(i << 1), 0}), 24).String())
	}
	return all
}

func jsonText(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

// withRanges loads a script for each way to pass ranges to req.ipIn. It returns one for a match, else two.
func withRanges(t *testing.T, ranges ...string) map[string]*loadedScript {
	t.Helper()
	scripts := make(map[string]*loadedScript)
	for size, list := range map[string]string{"short": jsonText(ranges), "long": jsonText(slices.Concat(manyRanges(50), ranges))} {
		for way, argument := range map[string]string{"literal": list, "constant": "LIST", "data": "ctx.data.list", "arguments": "...LIST", "two lists": "[], ctx.data.list"} {
			scripts[size+" "+way] = load(t, "const LIST = "+list+"; function route(req, ctx) { return req.ipIn("+argument+") ? 'one' : 'two' }", withData(`{"list": `+list+`}`), oneWorker)
		}
	}
	return scripts
}

func TestIPInFindsTheClientInAddressesAndRanges(t *testing.T) {
	for way, s := range withRanges(t, "198.51.100.0/24", "192.0.2.7", "2001:DB8::/32", "::1", "::ffff:10.0.0.0/104", "172.16.5.5/12", "fe80::/10") {
		for want, clients := range map[string][]string{
			"one": {"198.51.100.0", "198.51.100.255", "::ffff:198.51.100.9", "192.0.2.7", "2001:db8:ffff::1", "::1", "10.9.9.9", "172.31.0.1", "fe80::1%eth0"},
			"two": {"198.51.99.255", "198.51.101.0", "192.0.2.8", "2001:db9::", "::2", "0.0.0.1", "unix"},
		} {
			for _, ip := range clients {
				if d := s.Route(from(ip)); d.Cluster != want {
					t.Errorf("%s, %s: %s, want %s", way, ip, wholeOf(d), want)
				}
			}
		}
		if logged := s.messages(); logged != "" {
			t.Errorf("%s: %s", way, logged)
		}
	}
}

func TestAnInvalidRangeFailsEvenAfterAMatch(t *testing.T) {
	for _, invalid := range []string{"10.0.0.0/33", "10.0.0.*", "10.0.0", "010.0.0.1", "10.0.0.1, 10.0.0.2", "10.0.0.1:80", "fe80::1%eth0", "::ffff:0:0/95", "localhost", ""} {
		for way, s := range withRanges(t, "192.0.2.7", invalid) {
			want := fmt.Sprintf("the string %q", invalid)
			if d := s.Route(from("192.0.2.7")); d.Outcome != Exception || !strings.Contains(d.Err.Error(), want) {
				t.Errorf("%s, %q: %s", way, invalid, wholeOf(d))
			}
			if logged := s.messages(); !strings.HasSuffix(way, "arguments") && (!strings.Contains(logged, "every request fails here: req.ipIn got a list with "+want)) {
				t.Errorf("%s, %q: at load: %s", way, invalid, logged)
			}
		}
	}
}

func TestDataWithAnInvalidRangeIsRefusedHoweverTheScriptNamesIt(t *testing.T) {
	for _, body := range []string{
		"if (req.path === '/admin' && !req.ipIn(ctx.data.office)) return 'two'",
		"const { office } = ctx.data; req.ipIn(office)",
		"const data = ctx.data, list = data.office; req.ipIn(list)",
		"req.ipIn(ctx.data.office ?? [], ctx.data.absent ?? [])",
	} {
		for data, refused := range map[string]bool{`{"office": ["10.0.0.0/33"]}`: true, `{"office": ["10.0.0.0/8"]}`: false} {
			err := load(t, "function route(req, ctx) { "+body+"; return 'one' }", withData(data)).FailsEveryRequest()
			if (err != nil) != refused || refused && !strings.Contains(err.Error(), "10.0.0.0/33") {
				t.Errorf("%s with %s: %v", body, data, err)
			}
		}
	}
}

func TestIPInRefusesWhatIsNoRange(t *testing.T) {
	for argument, want := range map[string]string{
		"": "undefined", "ctx.data.typo": "undefined", "ctx.data": "an object", "new Set(['::1'])": "a set", "[null]": "a list with null at index 0", "[['::1']]": "a list with an array at index 0",
	} {
		s := load(t, "function route(req, ctx) { return req.ipIn("+argument+") ? 'one' : 'two' }", withData("{}"), oneWorker)
		if d := s.Route(get("/")); d.Outcome != Exception || !strings.Contains(d.Err.Error(), "req.ipIn got "+want+"; expected an address or a range") {
			t.Errorf("%s: %s", argument, wholeOf(d))
		}
	}
}

func TestOptionalAndComputedRangesCauseNoWarning(t *testing.T) {
	s := load(t, `let later = 7; later = ['::1'];
const VPN = '', list = 'none', inside = (req, { list }) => req.ipIn(list);
function route(req, ctx) { return req.ipIn([req.ip, '::1'], later) || VPN && req.ipIn(VPN) || inside(req, { list: [] }) || ctx.data.list && req.ipIn(ctx.data.list) ? 'one' : 'two' }`, withData("{}"))
	if logged := s.messages(); logged != "" {
		t.Error(logged)
	}
}

func TestAChangedListOfRangesIsNeverStale(t *testing.T) {
	code := "function route(req) { const list = %s; req.ipIn(list); list.push(req.ip); return req.ipIn(list) ? 'one' : 'two' }"
	if d := load(t, fmt.Sprintf(code, jsonText(manyRanges(16)))).Route(get("/")); d.Cluster != "one" {
		t.Errorf("a short list: %s", wholeOf(d))
	}
	if d := load(t, fmt.Sprintf(code, jsonText(manyRanges(17)))).Route(get("/")); d.Outcome != Exception {
		t.Errorf("a long list: %s", wholeOf(d))
	}
}

// loadRanges loads a script with n ranges in ctx.data, and a copy of them in a top-level variable.
func loadRanges(t testing.TB, argument string, n int) *loadedScript {
	t.Helper()
	code := "const kept = {}; function route(req, ctx) { kept.list ??= [...ctx.data.list]; return req.ipIn(" + argument + ") ? 'one' : 'two' }"
	return load(t, code, withData(`{"list": `+jsonText(manyRanges(n))+`}`), oneWorker)
}

func TestALongListOfRangesIsReadOnce(t *testing.T) {
	s := load(t, `const list = `+jsonText(manyRanges(50))+`, seen = { reads: 0 };
Object.defineProperty(list, 3, { get() { seen.reads++; return '::1' } });
function route(req) { req.ipIn(list); req.ipIn(list); return { respond: { body: String(seen.reads) } } }`, oneWorker)
	if reads := s.eval(t, get("/")); reads != "1" {
		t.Errorf("%s reads", reads)
	}
}

func TestIndexesOfDiscardedArraysAreDropped(t *testing.T) {
	s := load(t, "function route(req) { return req.ipIn("+jsonText(manyRanges(17))+") ? 'one' : 'two' }", oneWorker)
	for range 10 {
		s.Route(get("/"))
		liveHeap()
	}
	if n := len(s.pool.slots[0].Load().indexes); n == 0 || n > 2 {
		t.Errorf("%d indexes", n)
	}
}

func TestATraceNamesTheRangeUnlessItIsASecret(t *testing.T) {
	var got []string
	s := load(t, "function route(req, ctx) { req.ipIn('::1'); req.ipIn('192.0.0.0/8'); req.ipIn(ctx.env.VPN); return 'one' }", func(o *Options) {
		o.Env, o.Secrets = map[string]string{"VPN": "192.0.2.0/24"}, []string{"VPN"}
		o.TraceReturns, o.OnCall = true, func(n *Inputs, _ Decision) { got = append(n.Trace.Ranges, n.IP) }
	})
	if s.Route(get("/")); !slices.Equal(got, []string{"false", "true: in 192.0.0.0/8", "true", "192.0.2.7"}) {
		t.Errorf("%q", got)
	}
}

func BenchmarkIPIn(b *testing.B) {
	var clients []*req
	for i, text := range manyRanges(100_000) {
		if i%25 == 0 {
			clients = append(clients, from(strings.TrimSuffix(text, "/24")))
		}
	}
	for _, argument := range []string{"ctx.data.list", "kept.list"} {
		for _, n := range []int{10, 17, 100_000} {
			b.Run(fmt.Sprintf("%s/%d", argument, n), func(b *testing.B) {
				s := loadRanges(b, argument, n)
				s.Route(clients[0])
				b.ReportAllocs()
				started := cpuTime(b)
				for i := 0; b.Loop(); i++ {
					if d := s.Route(clients[i*997%len(clients)]); d.Outcome != OK {
						b.Fatalf("%+v", d)
					}
				}
				b.ReportMetric(float64(cpuTime(b)-started)/float64(b.N), "cpu-ns/op")
			})
		}
	}
}
