package record

import (
	"hash/fnv"
	"slices"
	"strings"

	"outrider/scripting"
	"outrider/scripting/internal/call/input"
)

// A Replay is the result of repeating a recorded decision.
type Replay struct {
	Decision Decision
	// Unknown lists inputs that the script read and that the record lacks, such as
	// "req.headers['x-beta']". If there are any, the decision may differ from one for
	// the original request.
	Unknown []string
	// Shares are the probabilities of the targets, if chance decides and only its random number was
	// not recorded; else nil. Decision is then one of the possible ones.
	Shares map[string]float64
	// Place is the position of the return statement, with
	// [scripting.Options.TraceReturns].
	Place string
	Trace *scripting.Trace // with the same option; else nil
	// Err is why the call has failed, or nil.
	Err error
}

// Replay runs a script for a recorded request with the recorded time, random numbers
// and cluster health. For clusters without recorded health it uses the current one.
func (e *Entry) Replay(t *scripting.Trial, now scripting.Clusters) Replay {
	replayed, hashed := e.replay(t, now, e.Seed)
	if len(replayed.Unknown) == 1 && replayed.Unknown[0] == randomNumber {
		replayed.Unknown, replayed.Shares = nil, e.shares(t, now)
	} else if d := replayed.Decision; replayed.Unknown == nil && d.Error == "" && d.Target() != e.Decision.Target() {
		replayed.Unknown = hashed // the hashes may be the cause
	}
	return replayed
}

const randomNumber = "Math.random"

// draws is the number of random numbers by which a decision is repeated. The shares of many
// requests are more exact, because each of them has other numbers.
const draws = 16

// shares returns how often each target is chosen.
func (e *Entry) shares(t *scripting.Trial, now scripting.Clusters) map[string]float64 {
	shares := make(map[string]float64)
	seeds := fnv.New64a()
	_, _ = seeds.Write([]byte(e.ID))
	for range draws {
		_, _ = seeds.Write([]byte{1})
		replayed, _ := e.replay(t, now, seeds.Sum64()|1) // 0 stands for none
		shares[replayed.Decision.Target()] += 1.0 / draws
	}
	return shares
}

// replay also returns the inputs with hashes that the script has read.
func (e *Entry) replay(t *scripting.Trial, now scripting.Clusters, seed uint64) (replayed Replay, hashed []string) {
	d := t.Decide(e.Request(), scripting.CallOptions{
		Now: e.At, Seed: seed, UUIDs: e.UUIDs, Clusters: recordedClusters{e, now}, Answer: e.answers(), Recorded: true,
		OnCall: func(n *scripting.Inputs, _ scripting.Decision) {
			replayed.Unknown, replayed.Place, replayed.Trace = e.unknown(n), n.Place, n.Trace
			for _, input := range (&Entry{Read: readOf(n)}).Inputs() {
				if input.Hidden {
					hashed = append(hashed, input.What)
				}
			}
		},
	})
	replayed.Decision, replayed.Err = DecisionOf(d), d.Err
	return replayed, hashed
}

// answers returns a function that gives the recorded answer to a question, or "" if it was not asked.
// Headers and bodies are not recorded, so questions that differ only in them get their answers in order.
func (e *Entry) answers() func(scripting.Question) string {
	unused := slices.Clone(e.Read.Asked)
	return func(q scripting.Question) string {
		for i, a := range unused {
			if a.Cluster == q.Cluster && strings.EqualFold(a.Method, q.Method) && a.Path == q.Path {
				unused = slices.Delete(unused, i, i+1)
				return a.Answer
			}
		}
		return ""
	}
}

// unknown returns the inputs that a call read and that the entry lacks.
func (e *Entry) unknown(n *scripting.Inputs) []string {
	var all []string
	for _, p := range properties {
		value, isBody := *p.recorded(&e.Read), p.bit&(input.ReadJSON|input.ReadForm) != 0
		if n.Has&p.bit != 0 && (value == nil || !isBody && Hidden(*value) || isBody && n.BodyMissing || p.bit == input.ReadQuery && e.Read.QueryHidden) {
			all = append(all, p.name)
		}
	}
	for _, p := range []struct {
		bit   input.Properties
		name  string
		known bool
	}{
		{input.ReadTLS, "req.tls", e.Read.TLS != nil || e.Read.Cleartext},
		{input.ReadRawBody, "req.rawBody", e.Read.RawBodySize != nil && *e.Read.RawBodySize == 0},
		{input.ReadHeaderNames, "the names of req.headers", e.Read.HeaderNames != nil},
		{input.ReadCookieNames, "the names of req.cookies", e.Read.CookieNames != nil},
	} {
		if n.Has&p.bit != 0 && !p.known {
			all = append(all, p.name)
		}
	}
	all = append(all, notRecorded("req.headers", n.Headers, e.Read.Headers, e.Read.HeaderNames)...)
	all = append(all, notRecorded("req.cookies", n.Cookies, e.Read.Cookies, e.Read.CookieNames)...)
	for _, t := range n.Tokens {
		if t.Missing {
			all = append(all, "req.token('"+t.Name+"')")
		}
	}
	for _, a := range n.Asked {
		if a.Missing {
			all = append(all, "ctx.ask('"+a.Cluster+"')")
		}
		if a.Text != nil {
			all = append(all, nameOfText(a.Cluster))
		}
	}
	for _, c := range n.Clusters {
		if c.Load != nil && !slices.ContainsFunc(e.Clusters, func(h Health) bool { return h.Name == c.Name && h.Load != nil }) {
			all = append(all, "the load of ctx.clusters['"+c.Name+"']")
		}
	}
	if n.Seed != 0 && e.Seed == 0 {
		all = append(all, randomNumber)
	}
	if len(n.UUIDs) > len(e.UUIDs) || slices.ContainsFunc(n.UUIDs, Hidden) {
		all = append(all, "crypto.randomUUID")
	}
	return all
}

// notRecorded returns those of the fields that a call read whose values are not recorded. A
// field that is missing in a recorded list of all names is known to be absent.
func notRecorded(kind string, read []input.NamedValue, fields []Field, names []string) []string {
	var all []string
	for _, v := range read {
		f, ok := find(fields, v.Name)
		isName := func(name string) bool { return strings.EqualFold(name, v.Name) }
		if f.Hidden || !ok && (names == nil || slices.ContainsFunc(names, isName)) {
			all = append(all, kind+"['"+v.Name+"']")
		}
	}
	return all
}

func find(fields []Field, name string) (Field, bool) {
	i := slices.IndexFunc(fields, func(f Field) bool { return strings.EqualFold(f.Name, name) })
	if i < 0 {
		return Field{}, false
	}
	return fields[i], true
}

// recordedClusters provide the recorded health, and the current health for other
// clusters.
type recordedClusters struct {
	entry *Entry
	now   scripting.Clusters
}

func (t recordedClusters) Names() []string {
	if t.entry.ClusterNames != nil {
		return t.entry.ClusterNames
	}
	return t.now.Names()
}

func (t recordedClusters) Health(name string) (healthy, total int, ok bool) {
	for _, h := range t.entry.Clusters {
		if h.Name == name && !h.Missing {
			return h.Healthy, h.Total, true
		}
	}
	return t.now.Health(name)
}

// Load implements [scripting.LiveClusters].
func (t recordedClusters) Load(name string) scripting.ClusterLoad {
	for _, h := range t.entry.Clusters {
		if h.Name == name && h.Load != nil {
			return scripting.ClusterLoad(*h.Load)
		}
	}
	return scripting.ClusterLoad{}
}
