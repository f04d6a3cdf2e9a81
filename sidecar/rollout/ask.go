package rollout

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
)

// An Answer is the decision of a version on one request, with the reasons.
type Answer struct {
	Script, Version string
	Decision        scripting.Decision
	Shown           scripting.Decision // Decision with hashes in place of credentials
	Said            []string           // console output, with the same hashes
	Took            time.Duration      // duration of the first call in a new runtime
	Place           string             // file:line:column of the return statement; empty if there is none or its source is unknown
	Trace           *scripting.Trace   // nil if the call did not end
	Read            record.Entry       // what the script read and returned; hashes in place of credentials
}

// Ask runs a script on one request, in runtimes of its own, so that nothing is counted or
// recorded. The script runs twice with the same inputs, the second time to find the return
// statement.
func Ask(s cases.Subject, r scripting.Request, m scripting.CallOptions) (*Answer, error) {
	if m.Seed == 0 {
		m.Seed = rand.Uint64() | 1
	}
	a := &Answer{Script: s.Source.Name}
	bench, err := cases.NewHarness(s)
	if err != nil {
		return nil, err
	}
	defer bench.Close()
	a.Version = bench.Version()
	a.route(bench, r, m, record.NewSecrets(s.Options.Env, s.Options.Secrets))

	s.Options.TraceReturns = true
	placing, err := cases.NewHarness(s)
	if err != nil {
		return nil, err
	}
	defer placing.Close()
	m.Now, m.OnCall = a.Read.At, func(n *scripting.Inputs, _ scripting.Decision) { a.Place, a.Trace = n.Place, n.Trace }
	placing.Route(r, m)
	return a, nil
}

// route runs the script, and fills in what it has read, returned and printed.
func (a *Answer) route(bench *cases.Harness, r scripting.Request, m scripting.CallOptions, secrets record.Secrets) {
	type report struct {
		at     time.Time
		entry  record.Entry
		masker *record.Masker // knows the credentials that the call has read
	}
	var reported atomic.Pointer[report] // a call that was abandoned reports late or never
	m.OnCall = func(n *scripting.Inputs, d scripting.Decision) {
		at, masker := time.Now(), secrets.Masker()
		reported.Store(&report{at, masker.Entry(a.Version, n, d), masker})
	}
	began := time.Now()
	if a.Decision, a.Said = bench.Route(r, m); reported.Load() == nil {
		m.OnCall(new(scripting.Inputs), a.Decision)
	}
	call := reported.Load()
	a.Took, a.Read, a.Shown = call.at.Sub(began), call.entry, call.masker.Decision(a.Decision)
	a.Read.Decision, a.Read.Effects = record.DecisionOf(a.Shown), record.Effects(a.Shown)
	for i, line := range a.Said {
		a.Said[i] = call.masker.Text(line)
	}
}

// Ask runs the active version on a hypothetical request with the current state of the
// clusters. replies answer ctx.ask, see cases.Answers. See the function of the same name.
func (v *Versions) Ask(r scripting.Request, replies map[string]string) (*Answer, error) {
	active := v.routing.Load().active
	subject := active.snapshot.subject(active.config.Settings)
	subject.Options.TokenVerifier = active.config.TokenVerifier
	return Ask(subject, r, scripting.CallOptions{Clusters: active.config.Clusters, Answer: active.config.simulatedClusters().Answers(replies)})
}

// simulatedClusters returns the configured clusters. Those that now have no usable backend are down.
func (c *Configuration) simulatedClusters() *cases.SimulatedClusters {
	simulated := cases.NewSimulatedClusters(c.Settings.Clusters)
	for _, name := range simulated.Names() {
		if healthy, _, _ := c.Clusters.Health(name); healthy == 0 {
			_ = simulated.TakeDown(name) // it exists
		}
	}
	return simulated
}

// Retrace repeats a recorded decision with [scripting.Options.TraceReturns]. The result is empty if the version is
// no longer retained, or now decides otherwise.
func (v *Versions) Retrace(e *record.Entry) record.Replay {
	v.changing.Lock()
	from := v.history.last(func(r *retained) bool { return r.hash == e.Version })
	v.changing.Unlock()
	if from == nil {
		return record.Replay{}
	}
	config := v.routing.Load().active.config
	options := config.Settings.scripting(&from.snapshot)
	options.Clusters, options.TraceReturns = config.Clusters, true
	script, err := scripting.LoadTrial(from.snapshot.source(), options)
	if err != nil {
		return record.Replay{}
	}
	defer script.Close()
	again := e.Replay(script, config.Clusters)
	if record.Hidden(e.Decision.Rule + e.Decision.Error) { // their hashes cannot be repeated
		again.Decision.Rule, again.Decision.Error = e.Decision.Rule, e.Decision.Error
	}
	if again.Decision != e.Decision {
		return record.Replay{}
	}
	return again
}
