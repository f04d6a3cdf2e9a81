package rollout

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"outrider/scripting"
)

// Status describes the versions.
type Status struct {
	File        string
	Version     string
	Since       time.Time
	Previous    string // the version that a rollback would activate; "" if there is none
	OnProbation bool
	Failing     bool             // it keeps failing, and no other version takes its place
	Fallback    string           // the version that decides when the active one fails on probation; else ""
	Fallbacks   []string         // Fallback, and the versions that decide when that fails too
	Access      scripting.Access // of the active version
	OnError     string           // what applies to it: "fail" or a cluster
	Rollbacks   uint64           // versions rolled back since the start
	Fault       error            // why the version in the files is not active, unless it only waits
	Waiting     error            // says when the version in the files will be activated; nil unless it waits
	NeedsEngine string           // always ""
	Outcomes    map[string]uint64
	Versions    []VersionStatus // retained ones, the active one first, then the latest
	Shadow      ShadowStatus

	RollbackWarning error // the part of Fault that says whom a rollback may have let in again; nil if there is none
	StaleData       error // the part of Fault that says that the data in the files is not active; nil if there is none
}

// VersionStatus describes a retained version.
type VersionStatus struct {
	Version string
	Since   time.Time // last activation
	State   string    // "good", "unproven", "failed" or "rolled back"
	Why     string    // it was rolled back
	Calls   uint64
	Failed  uint64 // included in Calls; also those where another version decided instead
	Error   string // of the last failed call, with its position; "" if there was none since the start
}

// reported is the part of Status that changes only with the versions.
type reported struct {
	previous string
	fault    error
	waiting  error
	stale    error // see Status.StaleData
	versions []reportedVersion

	// for Announcement
	routing    *routing
	inFiles    string
	rolledBack Failure
}

type reportedVersion struct {
	VersionStatus

	of *retained
}

// report updates Status. fault is why the version in the files is not active, or nil.
func (v *Versions) report(fault error) {
	v.fault = fault
	r := &reported{fault: fault, routing: v.routing.Load(), inFiles: v.inFiles.version, rolledBack: v.lastRollback()}
	if r.stale = v.staleData(r.routing.active); IsWaiting(fault) {
		r.fault, r.stale, r.waiting = nil, nil, fault
	}
	if previous := v.history.previous(); previous != nil && !v.wasRolledBack {
		r.previous = previous.hash
	}
	for _, one := range slices.Backward(v.history) {
		r.versions = append(r.versions, reportedVersion{
			VersionStatus{Version: one.hash, Since: one.since, State: string(one.standing), Why: one.why}, one,
		})
	}
	v.reported.Store(r)
	if v.options.OnChange != nil {
		v.options.OnChange()
	}
}

// describeFault returns Status.Fault.
func (r *reported) describeFault() error {
	fault := r.fault
	if fault == nil && r.state() == RolledBack {
		fault = errors.New("a rollback has chosen another version; `outrider reload` activates the files")
	}
	return errors.Join(fault, r.stale)
}

// Status returns the current status. It does not block.
func (v *Versions) Status() Status {
	now, reported := v.routing.Load(), v.reported.Load()
	s := Status{
		File: now.active.config.Settings.File, Version: now.active.hash, Since: now.since, Previous: reported.previous,
		OnProbation: now.probation != nil, Failing: now.failing(), Rollbacks: v.rollbacks.Load(),
		Fault: reported.describeFault(), StaleData: reported.stale, Waiting: reported.waiting,
		Access: now.active.script.Access(), OnError: cmp.Or(now.active.script.OnError(), "fail"),
		Outcomes: now.active.calls.byOutcome(), Shadow: v.shadow.status(),
	}
	if warning, ok := errors.AsType[rollbackWarning](s.Fault); ok {
		s.RollbackWarning = errors.Join(warning, s.StaleData)
	}
	for _, fallback := range now.usableFallbacks() {
		s.Fallback, s.Fallbacks = cmp.Or(s.Fallback, fallback.hash), append(s.Fallbacks, fallback.hash)
	}
	for _, one := range reported.versions {
		status := one.VersionStatus
		status.Calls, status.Failed = one.of.calls.total(), one.of.calls.failed()
		if text := one.of.lastError.Load(); text != nil {
			status.Error = *text
		}
		if status.State == string(unproven) && status.Failed > 0 {
			status.State = "failed"
		}
		s.Versions = append(s.Versions, status)
	}
	return s
}

// ShadowCounts returns the results of the shadow script.
func (v *Versions) ShadowCounts() *ShadowCounts { return &v.shadow.counts }
