package rollout

import (
	"slices"
	"strings"
	"time"
)

// An Announcement tells peers what has become of the script in a sidecar's files. It has hashes, but no code.
// The zero value stands for a sidecar that announces nothing.
type Announcement struct {
	Files   string // the version in the files; "" if they contain none
	State   State  // of that version
	Code    string // hash of the active version's code
	Settled bool   // the time in which the active version can be rolled back automatically is over, and it has not failed
	Proven  bool   // the active version runs successfully; see routing.proven
	Failure Failure

	// The caller of Announcement knows these.
	Ready         bool // the sidecar takes requests
	ConfigRefused bool // the configuration in its files is not active
}

// A State says what has become of the version in the files.
type State string

// The states of the version in the files. They are sent to peers, and are part of the admin API.
const (
	Active      State = "active"
	OnProbation State = "on probation"
	Failing     State = "failing"   // it keeps failing, and no version takes its place
	Waiting     State = "waiting"   // for this sidecar's turn
	HeldBack    State = "held back" // because it has failed at a peer
	Refused     State = "refused"
	RolledBack  State = "rolled back"
)

// A Failure is a version that has failed at a sidecar. It is a ban in a form that means the same on
// every host. The zero value is none.
type Failure struct {
	Version    string
	Code       string // as in ban
	Inputs     string // see sharedInputsOf; "" after a rollback by hand
	Cluster    string // one that the version has looked for in vain; "" if there is none
	RolledBack bool   // otherwise it is still active
}

// maxAnnouncedCluster limits Failure.Cluster, so that an announcement fits into gossip's metadata.
const maxAnnouncedCluster = 32

// Announcement returns the present announcement. It does not block.
func (v *Versions) Announcement() Announcement {
	r := v.reported.Load()
	now := r.routing
	a := Announcement{
		Files: r.inFiles, State: r.state(), Code: now.active.code, Proven: now.proven(), Failure: r.rolledBack,
		Settled: now.settled(),
	}
	if now.dueForRollback() && a.State != RolledBack {
		a.Failure = failureFrom(&ban{Hash: now.active.hash, Code: now.active.code, lack: lackOf(now.active)}, now.active.config)
	}
	return a
}

func (r *reported) state() State {
	banned := banIn(r.fault)
	switch {
	case r.waiting != nil:
		return Waiting
	case banned != nil && banned.Peer != "":
		return HeldBack
	case banned != nil, r.fault == nil && r.inFiles != r.routing.active.hash:
		return RolledBack
	case r.inFiles == r.routing.active.hash && r.routing.failing():
		return Failing
	case r.fault != nil:
		return Refused
	case r.routing.probation != nil:
		return OnProbation
	}
	return Active
}

// settled reports whether the active version is past the time for a rollback, and does not fail.
func (r *routing) settled() bool {
	calls := r.active.calls
	if r.failing() || calls.failed() > 0 && calls.failed() == calls.total() {
		return false
	}
	return r.probation == nil || time.Since(r.since) >= r.probation.rules.Window && !r.probation.hasFailed()
}

// proven reports whether the active version runs successfully. That it is good says too little, because
// a sidecar's first version is good at once.
func (r *routing) proven() bool {
	calls, failed := r.active.calls.total(), r.active.calls.failed()
	return r.probation == nil && calls >= probationCalls && float64(failed) <= r.active.config.Settings.Probation.ErrorRate*float64(calls)
}

// lastRollback returns this sidecar's own rollback of the version in the files, else its latest one that
// is in force. The caller holds changing.
func (v *Versions) lastRollback() Failure {
	own := slices.DeleteFunc(slices.Clone(v.bans), func(b *ban) bool { return b.Peer != "" || b.isVoid(v.config) })
	if len(own) == 0 {
		return Failure{}
	}
	last := own.find(v.inFiles, v.config)
	if last == nil {
		last = own[len(own)-1]
	}
	f := failureFrom(last, v.config)
	f.RolledBack = true
	return f
}

// failureFrom converts a ban that is in force with a configuration.
func failureFrom(b *ban, c *Configuration) Failure {
	f := Failure{Version: b.Hash, Code: b.Code}
	if b.Inputs != "" {
		f.Inputs = sharedInputsOf(c.Settings)
	}
	fits := func(name string) bool { return len(name) <= maxAnnouncedCluster && !strings.Contains(name, separator) }
	if i := slices.IndexFunc(b.Clusters, fits); i >= 0 {
		f.Cluster = b.Clusters[i]
	}
	return f
}

// banFor converts a peer's failure into a ban for a configuration. It returns nil if the version may
// have failed for lack of something that this configuration has.
func (f Failure) banFor(c *Configuration) *ban {
	b := &ban{Hash: f.Version, Code: f.Code}
	if f.Inputs != "" {
		b.Inputs = inputsOf(c.Settings)
	}
	if f.Cluster != "" {
		b.Clusters = []string{f.Cluster}
	}
	if f.Version == "" || f.Inputs != "" && f.Inputs != sharedInputsOf(c.Settings) || b.mayBeOver(c) {
		return nil
	}
	return b
}

// sharedInputsOf is inputsOf without the path of the data, which may differ between hosts.
func sharedInputsOf(s Settings) string {
	if s.Data != "" {
		s.Data = "data"
	}
	return inputsOf(s)
}

// An announcement is encoded as its texts, followed by a letter for each flag that is set, with separators
// between them. Later texts and unknown letters belong to later releases, and are ignored.
const separator = ","

func (a *Announcement) texts() []*string {
	return []*string{&a.Files, (*string)(&a.State), &a.Code, &a.Failure.Version, &a.Failure.Code, &a.Failure.Inputs, &a.Failure.Cluster}
}

const flagLetters = "spbrc" // in the order of flags

func (a *Announcement) flags() []*bool {
	return []*bool{&a.Settled, &a.Proven, &a.Failure.RolledBack, &a.Ready, &a.ConfigRefused}
}

// Encode returns the announcement as it is sent to peers.
func (a *Announcement) Encode() string {
	var b strings.Builder
	for _, text := range a.texts() {
		b.WriteString(*text + separator)
	}
	for i, flag := range a.flags() {
		if *flag {
			b.WriteByte(flagLetters[i])
		}
	}
	return b.String()
}

// DecodeAnnouncement reverses Encode. It returns the zero value for a text that is incomplete.
func DecodeAnnouncement(encoded string) Announcement {
	var a Announcement
	for _, text := range a.texts() {
		var found bool
		if *text, encoded, found = strings.Cut(encoded, separator); !found {
			return Announcement{}
		}
	}
	letters, _, _ := strings.Cut(encoded, separator)
	for i, flag := range a.flags() {
		*flag = strings.IndexByte(letters, flagLetters[i]) >= 0
	}
	return a
}
