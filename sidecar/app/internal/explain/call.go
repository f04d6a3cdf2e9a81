package explain

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"outrider/scripting"
	"outrider/scripting/record"
	"outrider/sidecar/admin"
)

// setCall fills in what a call of the script has read and returned.
func (e *explanation) setCall(entry *record.Entry) {
	d := entry.Decision
	e.Version, e.Outcome, e.Cluster, e.Rule, e.Error = entry.Version, d.Outcome, d.Cluster, d.Rule, d.Error
	if d.Status != 0 {
		e.Respond = &admin.ScriptResponse{Status: d.Status}
	}
	e.setEffects(entry.Effects)
	for _, input := range entry.Inputs() {
		e.Read = append(e.Read, admin.ReadValue(input))
	}
	for _, c := range entry.Clusters {
		view := admin.ClusterView{Cluster: c.Name, Healthy: c.Healthy, Total: c.Total, Missing: c.Missing}
		if l := c.Load; l != nil {
			view.Load = fmt.Sprintf("%.3g%% errors, latency %.3gs, %d in progress", 100*l.Errors, l.Latency, l.InFlight)
		}
		e.Saw = append(e.Saw, view)
	}
}

// setTrace adds what a second run of the call has found; t may be nil.
func (e *explanation) setTrace(t *scripting.Trace) {
	if t == nil {
		return
	}
	e.Other = append(e.Other, t.Choices...)
	for _, result := range t.Ranges {
		e.Read = append(e.Read, admin.ReadValue{What: "req.ipIn", Value: result})
	}
	for _, result := range t.Prefixes {
		e.Read = append(e.Read, admin.ReadValue{What: "req.pathIn", Value: result})
	}
	if t.Env != nil {
		e.Read = append(e.Read, admin.ReadValue{What: "ctx.env", Value: strings.Join(t.Env, ", ")})
	}
}

// setEffects puts each effect under its JSON key. One without a key of its own goes to Other, so a
// new effect needs no change here.
func (e *explanation) setEffects(effects []record.Effect) {
	var f admin.Forward
	texts := map[string]*string{"path": &f.Path, "hashKey": &f.HashKey, "timeout": &f.Timeout, "fault": &f.Fault, "mirror": &f.Mirror, "on": &e.On}
	for _, effect := range effects {
		switch key := effect.Key; {
		case texts[key] != nil:
			*texts[key] = effect.Text
		case key == "limit":
			f.Limit = strings.TrimPrefix(f.Limit+"; "+effect.Text, "; ")
		case key == "limit.key":
			f.Limit += ", key " + strconv.Quote(effect.Text)
		case key == "requestHeaders":
			f.RequestHeaders = appendEdit(f.RequestHeaders, effect)
		case key == "responseHeaders":
			f.ResponseHeaders = appendEdit(f.ResponseHeaders, effect)
		case key == "respond.headers":
			e.Respond.Headers = append(e.Respond.Headers, [2]string{effect.Name, effect.Text})
		case key == "respond.body":
			e.Respond.Body = effect.Text
		case effect.Removed:
			e.Other = append(e.Other, [2]string{key, "without " + effect.Name})
		default:
			e.Other = append(e.Other, [2]string{effect.What(), effect.Text})
		}
	}
	if !reflect.DeepEqual(f, admin.Forward{}) {
		e.Forward = &f
	}
}

func appendEdit(edits []admin.Edit, e record.Effect) []admin.Edit {
	if len(edits) == 0 || edits[len(edits)-1].Name != e.Name {
		edits = append(edits, admin.Edit{Name: e.Name})
	}
	if last := &edits[len(edits)-1]; !e.Removed {
		last.Values = append(last.Values, e.Text)
	}
	return edits
}
