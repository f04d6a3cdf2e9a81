package rollout

import (
	"fmt"
	"reflect"

	"outrider/scripting/cases"
	"outrider/sidecar/internal/host/watch"
)

// A verdict is what a sidecar has made of its files. It is part of the files in state_dir, because a start has no
// recorded requests, and does not know what an operator has forced.
type verdict struct {
	// Served is the fingerprint with which the active version has last served. Inputs is inputsOf those settings, and
	// Listeners are their ListenerNames.
	Served    string   `json:"served"`
	Inputs    string   `json:"inputs"`
	Listeners []string `json:"listeners,omitempty"`
	// Guard is set if that version is a guard, unless the user has removed the script since.
	Guard bool `json:"guard,omitempty"`

	// Blocked is the last fingerprint that a reload has blocked, for the reason in Why. Its settings may never have
	// become active.
	Blocked string `json:"blocked,omitempty"`
	Why     string `json:"why,omitempty"`
}

// noteServed stores that the active version serves with the present files and settings. The caller holds changing.
func (v *Versions) noteServed() {
	if v.options.StateDir == "" {
		return
	}
	now := v.verdict
	now.Served, now.Inputs, now.Listeners = v.fingerprint(v.config.Settings), inputsOf(v.config.Settings), v.config.Settings.ListenerNames
	now.Guard = v.routing.Load().active.isGuard() && !v.isRemoved
	if v.refusedSettings == nil && v.inFiles.version == v.routing.Load().active.hash {
		now.Blocked, now.Why = "", ""
	}
	v.setVerdict(now)
}

// noteBlocked stores why the files do not become active with some settings. The caller holds changing.
func (v *Versions) noteBlocked(s Settings, why error) {
	if v.options.StateDir == "" {
		return
	}
	now := v.verdict
	now.Blocked, now.Why = v.fingerprint(s), withoutRemedy(why).Error()
	v.setVerdict(now)
}

func (v *Versions) setVerdict(now verdict) {
	if !reflect.DeepEqual(now, v.verdict) {
		v.verdict = now
		v.saveState()
	}
}

// fingerprint identifies the content of the files together with the settings and the tests that judge it. It leaves out
// paths and the addresses of backends, which differ between deployments of the same files. It is stored, so its text
// must not change.
func (v *Versions) fingerprint(s Settings) string {
	var clusters []string
	for _, c := range s.Clusters {
		clusters = append(clusters, c.Name)
	}
	parts := [][]byte{fmt.Appendf(nil, "%q", []any{
		v.content.Code, v.content.Data, s.Env, s.ListedEnv, s.Tokens, clusters, s.ListenerNames, s.OnError, s.DefaultCluster,
		fmt.Sprint(s.Guard, s.Backtracking, s.Timeout, s.MaxMoved, s.MaxBody),
	})}
	for _, file := range s.allTests() {
		text, _ := watch.ReadFile(file, cases.MaxTable) // one that cannot be read counts as empty
		parts = append(parts, text)
	}
	return hashOf(parts...)
}
