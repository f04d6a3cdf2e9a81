package rollout

import (
	"net/http"
	"slices"

	"outrider/scripting"
	"outrider/scripting/cases"
)

// Broken reports whether every request that the script decides gets an error: the active version fails them all,
// and neither an earlier version nor a cluster of on_error takes them. A reload refuses such a version, but a start
// does not. Broken does not block.
func (v *Versions) Broken() bool { return v.routing.Load().broken() }

func (r *routing) broken() bool {
	serves := func(f fallback) bool { return !f.broken }
	return r.active.broken && !slices.ContainsFunc(r.usableFallbacks(), serves)
}

// isBroken reports whether the code of a version fails every request, and a trial call confirms that, since the
// analysis of code can be wrong. Real requests do not count, or visitors could stop a rollout.
func (v *Versions) isBroken(s *version) bool {
	if !s.script.FailsEveryRequest() || s.script.OnError() != "" {
		return false
	}
	request, err := cases.NewRequest(cases.RequestSpec{Line: "GET /"})
	if err != nil {
		panic(err) // the line is valid
	}
	t := s.newTrial()
	defer v.closeTrials(t)
	// The faulty line may come after a subrequest, which the trial does not send.
	refuse := func(scripting.Question) string { return scripting.NewAnswer(http.StatusUnauthorized, nil, nil) }
	d := t.decide(requestCopy{}, func(scripting.Request) scripting.Decision {
		return t.script.Decide(request, scripting.CallOptions{Answer: refuse})
	})
	return isVersionsFault(d.Outcome)
}
