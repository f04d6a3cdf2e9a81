package proxy_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/proxy"
)

// attemptsTable says which backends one request reaches, and what is counted.
//
// The backends are called a, b and c, and the balancer begins with a; see behaving. The request is a
// method and the size of its body. For the settings see attemptsRow.set; without them there is one
// retry. The results are the backends in the order of the attempts, the client's status, the reasons of
// the retries, the backends that health checking is told about, and the one that has failed the client.
const attemptsTable = `
backends                 request     settings           | attempts status retries             blamed failed

ok,ok                    GET         -                  | a        200    -                   -      -
503,ok                   GET         -                  | a        503    -                   -      -
down,ok                  POST:5      -                  | b        200    -                   -      -
down,down                GET         -                  | -        503    -                   -      -
down                     GET         hold               | -        503    -                   -      -
down                     GET         try                | a        200    -                   -      -

# Without a connection nothing was sent.
refuses,ok               GET         -                  | ab       200    connect             a      -
refuses,ok               POST:5      -                  | ab       200    connect             a      -
refuses,ok               POST:200000 -                  | ab       200    connect             a      -
refuses,ok               GET         key                | ab       200    connect             a      -
refuses,ok               GET         session            | ab       200    connect             a      -
refuses,ok               GET         retries=0          | a        502    -                   a      a
refuses,ok               GET         retries=0,hold     | a        502    -                   a      a
refuses,ok               GET         spent              | ab       200    connect             a      -
refuses,ok               GET         failing            | ab       200    connect             a      -
refuses,ok               GET         spent,failing      | a        502    -                   a      a
refuses,ok               GET         spent,failing,hold | ab       200    connect             a      -
refuses,refuses,ok       GET         -                  | ab       502    connect             ab     b
refuses,refuses,ok       GET         retries=2          | abc      200    connect,connect     ab     -
refuses,refuses          GET         retries=5          | ab       502    connect             ab     b
refuses,down             GET         -                  | a        502    -                   a      a
refuses,down             GET         retries=0,found    | ab       200    connect             a      -
refuses,down             POST:5      spent,found        | ab       200    connect             a      -
down,down                GET         found              | b        200    -                   -      -
refuses,ok               TCP         -                  | ab       0      connect             a      -
refuses,refuses,ok       TCP         retries=2          | abc      0      connect,connect     ab     -

# The backend may have processed the request.
closes,ok                GET         -                  | ab       200    cut                 a      -
closes,ok                PUT:5       -                  | ab       200    cut                 a      -
closes,ok                PUT:200000  -                  | a        502    -                   a      a
closes,ok                POST:5      -                  | a        502    -                   a      a
closes,ok                POST:5      hold               | a        502    -                   a      a
closes,ok                GET         spent,failing      | a        502    -                   a      a
closes,ok                GET         spent,failing,hold | a        502    -                   a      a
closes,ok                GET         ntlm               | a        502    -                   a      a
closes                   GET         -                  | a        502    -                   a      a
closesOnce               GET         retries=0,patient  | aa       200    cut                 a      -
begins,ok                GET         -                  | a        502    -                   a      a
silent,ok                GET         impatient          | a        504    -                   a      a
silent,ok                GET         deadline           | a        504    -                   -      a

# A pooled connection has ended.
stale                    GET         -                  | aa       200    stale               -      -
stale                    GET         spent              | a        502    -                   -      a
stale                    GET         spent,hold         | aa       200    stale               -      -
stale                    POST:5      -                  | a        502    -                   -      a
stale                    GET         retries=0          | a        502    -                   -      a
stale,ok                 GET         -                  | ab       200    stale               -      -
stale,ok                 GET         key                | ab       200    stale               -      -
stale,ok                 GET         session            | aa       200    stale               -      -
stale,refuses            GET         retries=2          | aba      200    connect,stale       b      -

# HTTP/2 has refused the stream.
turnsAway:1              POST:5      h2,retries=0,spent | aa       200    refused             -      -
turnsAway:1              POST:200000 h2,retries=0       | aa       200    refused             -      -
turnsAway:1,turnsAway:0  POST:5      h2,retries=0       | ab       200    refused             -      -
turnsAway:1,turnsAway:0  POST:5      h2,key             | aa       200    refused             -      -
turnsAway:9,turnsAway:0  POST:5      h2,key             | aaab     200    refused*3           -      -
turnsAway:3,turnsAway:0  POST:5      h2,session         | aaaa     200    refused*3           -      -
turnsAway:1,refuses      POST:5      h2                 | aba      200    connect,refused     b      -
turnsAway:9              POST:5      h2,retries=0       | aaaaaaa  502    refused*6           a      a

# Peers say that a backend hangs. It comes after other suspects, and gets no request that another has declined.
refuses,hung,suspect     GET         -                  | ac       200    connect             a      -
refuses,hung,ok          GET         key                | ac       200    connect             a      -
refuses,hung             GET         -                  | ab       200    connect             a      -
503,suspect              GET         on=503             | ab       200    status              -      -
503,hung                 GET         on=503,retries=2   | aaa      503    status,status       -      -
503,hung,refuses         GET         on=503,retries=2   | aca      503    connect,status      c      -
later,hung               GET         on=503             | a        503    -                   -      -
later,hung,suspect       GET         on=503             | ac       200    status              -      -
stale,hung               GET         -                  | aa       200    stale               -      -
turnsAway:1,hung         POST:5      h2                 | aa       200    refused             -      -

# A request that no app has seen goes to any replica of a service.
refuses,refuses,turnsAway:0 POST:5   service,retries=0,spent | abc 200    connect,connect     ab     -
turnsAway:1,turnsAway:0  POST:5      service,session    | ab       200    refused             -      -
turnsAway:1              POST:5      service,patient    | aa       200    refused             -      -
turnsAway:1              POST:5      service            | aa       200    refused             -      -
refuses                  POST:5      service            | a        502    -                   a      a
down                     POST:5      service,hold       | -        503    -                   -      -
`

func TestAttemptsForEachRequestAndFailure(t *testing.T) {
	faketime.Parallel(t)
	runAttempts(t, attemptsTable)
}

func runAttempts(t *testing.T, table string) {
	for line := range strings.Lines(table) {
		given, want, isRow := strings.Cut(line, "|")
		if !isRow || strings.HasPrefix(line, "backends") {
			continue
		}
		words := strings.Fields(given)
		row := attemptsRow{backends: strings.Split(words[0], ","), request: words[1], settings: strings.Split(words[2], ",")}
		run := scenario
		if row.has("spent") { // in real time, the budget refills while a busy machine delays the request
			run = inMemory
		}
		t.Run(strings.Join(words, " "), func(t *testing.T) {
			run(t, func(t *testing.T) {
				row.t = t
				if got, want := row.run(), strings.Join(strings.Fields(want), " "); got != want {
					t.Errorf("got  %s\nwant %s", got, want)
				}
			})
		})
	}
}

// attemptsRow is one row of a table of attempts.
type attemptsRow struct {
	t        *testing.T
	backends []string
	request  string
	settings []string

	addrs    []netip.AddrPort
	sidecar  *sidecar
	decision proxy.Decision
	fields   string // The request has these header fields.
	blamed   failures
	done     chan []string // done receives the status and the addresses of the attempts.
}

func (r *attemptsRow) has(setting string) bool { return slices.Contains(r.settings, setting) }

func (r *attemptsRow) run() string {
	r.start()
	c := r.sidecar.cluster
	if r.backends[0] == "stale" {
		r.beginWithA()
		expectOK(r.t, r.sidecar.ask(r.t, "GET / HTTP/1.1\r\nHost: a\r\n"+r.fields+"\r\n"))
		<-r.done
		letIdle()
	}
	for i, b := range c.Backends() {
		if is := r.backends[i]; is == "suspect" || is == "hung" {
			c.SetHealth(b.Addr(), cluster.Health{State: cluster.Suspect, Hung: is == "hung"})
		}
	}
	r.beginWithA()
	for i, b := range c.Backends() {
		if r.backends[i] == "down" {
			c.SetState(b.Addr(), cluster.Down)
		}
	}
	if r.has("spent") {
		spendBudget(c)
	}
	if r.has("failing") {
		markFailing(c)
	}
	r.send()
	done := <-r.done
	r.sidecar.rest(r.t)

	var blamed, failed []string
	for _, b := range r.blamed.backends {
		blamed = append(blamed, b.Address())
	}
	for _, b := range c.Backends() {
		failed = append(failed, slices.Repeat([]string{b.Address()}, int(b.Counters().Failures.Load()))...)
		if n, waiting := b.Counters().InFlight.Load(), b.Counters().Waiting.Load(); n != 0 || waiting != 0 {
			r.t.Errorf("%v has %d requests in flight and %d waiting", b, n, waiting)
		}
	}
	if n := r.sidecar.KeptBodies(); n != 0 {
		r.t.Errorf("%d bytes of bodies are still reserved", n)
	}
	return strings.Join([]string{r.letters(done[1:]), done[0], r.retries(), r.letters(blamed), r.letters(failed)}, " ")
}

func (r *attemptsRow) start() {
	r.done = make(chan []string, 1)
	decided := make(chan struct{}) // the decision is completed after the sidecar has started
	defer close(decided)
	for _, behavior := range r.backends {
		r.addrs = append(r.addrs, behaving(r.t, behavior))
	}
	r.sidecar = newSidecar(r.t, at(r.addrs...), r.blamed.option(), func(s *setup) {
		s.tcp, s.settings.OnDone = r.request == "TCP", r.report
		s.router = asked{route: func(*proxy.Request) proxy.Decision {
			<-decided
			return r.decision
		}}
		for _, setting := range r.settings {
			r.set(s, setting)
		}
	})
	c := r.sidecar.cluster
	a := c.Backends()[0]
	r.decision.Cluster = c
	for i := 0; r.has("key") && r.decision.HashKey == ""; i++ {
		b := c.PickKeyed(cluster.KeyOf(strconv.Itoa(i)), nil)
		if b.Release(false); b == a {
			r.decision.HashKey = strconv.Itoa(i)
		}
	}
	if r.has("session") {
		r.fields = fmt.Sprintf("Session: 1~or%08x\r\n", a.Tag())
	}
}

func (r *attemptsRow) set(s *setup, setting string) {
	switch name, value, _ := strings.Cut(setting, "="); name {
	case "-", "key", "spent", "failing": // a hash key that belongs to a; the retry budget is used up; the last attempts have failed
	case "retries":
		s.policy.Retries, _ = strconv.Atoi(value)
	case "hold":
		s.policy.Hold = 30 * time.Millisecond
	case "patient":
		s.policy.Hold = never
	case "on": // retry_on
		status, _ := strconv.Atoi(value)
		retryOn(status)(s)
	case "try":
		s.policy.TryWhenAllDown = true
	case "impatient":
		s.policy.Response = 40 * time.Millisecond
	case "deadline":
		r.decision.Timeout = 40 * time.Millisecond
	case "session":
		s.policy.Session = cluster.Session{Header: "Session"}
	case "ntlm":
		r.fields = "Authorization: NTLM abc\r\n"
	case "h2":
		s.policy.Protocol = cluster.HTTP2
	case "service":
		s.policy.Protocol, s.policy.Sidecars = cluster.HTTP2, true
	case "found": // a search finds that b works
		s.options.OnNoBackend = func(c *cluster.Cluster, _ *cluster.Tried) []<-chan struct{} {
			c.SetState(c.Backends()[1].Addr(), cluster.Up)
			return nil
		}
	default:
		r.t.Fatalf("unknown setting %q", setting)
	}
}

// beginWithA advances the balancer until it is the turn of the first backend, and a retry would go to the second. A
// twin of the cluster, which is one turn ahead, tells where that retry would go.
func (r *attemptsRow) beginWithA() {
	c := r.sidecar.cluster
	if r.backends[0] == "down" && len(r.backends) == 3 {
		c.SetState(c.Backends()[0].Addr(), cluster.Down) // so that the second one begins
	} else if len(r.backends) == 3 && !slices.Contains(r.backends, "hung") {
		twin := newCluster("twin", *c.Policy(), r.addrs...)
		var triedA cluster.Tried
		triedA.Add(twin.Backends()[0])
		for twin.Pick(nil) != twin.Backends()[0] || twin.Pick(&triedA) != twin.Backends()[1] {
			c.Pick(nil).Release(false)
		}
		return
	}
	last := c.Backends()[len(r.backends)-1]
	for range r.backends { // a suspect may have no turn
		b := c.Pick(nil)
		if b.Release(false); b == last {
			return
		}
	}
}

func (r *attemptsRow) send() {
	c := dialRaw(r.t, r.sidecar.addr)
	defer c.close()
	if r.request == "TCP" {
		c.send(getRoot).fin()
		_, _ = c.rest()
		return
	}
	method, length, _ := strings.Cut(r.request, ":")
	size, _ := strconv.Atoi(length)
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() { c.send(method + " / HTTP/1.1\r\nHost: a\r\n" + r.fields + lengthOf(strings.Repeat("x", size))) })
	if a := c.response(); a.err != nil {
		r.t.Errorf("the response %s broke off: %v", a.Status, a.err)
	}
}

func (r *attemptsRow) report(_ *proxy.Request, s *summary.Request) {
	done := []string{strconv.Itoa(s.Status)}
	for _, failed := range s.Failed {
		done = append(done, failed.Backend.Address)
	}
	if len(s.Failed) < s.Attempts {
		done = append(done, s.Backend.Address)
	}
	r.done <- done
}

func (r *attemptsRow) letters(addresses []string) (letters string) {
	for _, address := range addresses {
		i := slices.IndexFunc(r.sidecar.cluster.Backends(), func(b *cluster.Backend) bool { return b.Address() == address })
		letters += string(rune('a' + i))
	}
	if letters == "" {
		return "-"
	}
	return letters
}

func (r *attemptsRow) retries() string {
	var reasons []string
	for _, c := range r.sidecar.Counts().Retries {
		if c.Count > 2 {
			reasons = append(reasons, fmt.Sprintf("%s*%d", c.Reason, c.Count))
		} else {
			reasons = append(reasons, slices.Repeat([]string{c.Reason}, int(c.Count))...)
		}
	}
	if reasons == nil {
		return "-"
	}
	return strings.Join(reasons, ",")
}

// behaving starts a backend that treats requests in the named way.
func behaving(t *testing.T, behavior string) netip.AddrPort {
	name, number, _ := strings.Cut(behavior, ":")
	times, _ := strconv.Atoi(number)
	var mu sync.Mutex
	seen := 0
	among := func(first int) bool {
		mu.Lock()
		defer mu.Unlock()
		seen++
		return seen <= first
	}
	switch name {
	case "refuses":
		return refusing(t)
	case "turnsAway": // so many streams of HTTP/2
		return frames(t, func(f *framer) {
			for id := range f.wholeRequests {
				if among(times) {
					f.reset(id, http2.ErrCodeRefusedStream)
				} else {
					f.answer(id, "ok")
				}
			}
		})
	}
	return newUpstream(t, map[string]script{
		"ok":      answers(ok),
		"down":    answers(ok), // but the cluster is told otherwise
		"suspect": answers(ok),
		"hung":    answers(ok),
		"503":     answers("HTTP/1.1 503 Busy\r\n" + lengthOf("busy")),
		"later":   answers("HTTP/1.1 503 Busy\r\nRetry-After: 30\r\n" + lengthOf("busy")),
		"garbles": answers("HTTP/1.1 503 Busy\r\nTransfer-Encoding: chunked\r\n\r\nno size\r\n"),
		"closes":  func(c *far) { c.request() },
		"begins":  func(c *far) { c.request(); c.write("HTTP/1.1 2") },
		"silent":  func(c *far) { _ = c.awaitClose() },
		"stale":   once((*far).close),
		"closesOnce": func(c *far) {
			if c.request(); !among(1) {
				c.write(ok)
			}
		},
	}[name]).addr
}
