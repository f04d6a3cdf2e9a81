package scripting

import (
	"io"

	"github.com/sirupsen/logrus"
)

// A Trial runs a script for requests that no client waits for, such as recorded ones. It has a runtime
// of its own, writes nothing to the log, and does not call [Options.OnCall]. It is meant for one call
// at a time. The caller closes it.
type Trial struct{ script *Script }

// NewTrial returns a trial of the script, with the same options. It runs no code yet.
func (s *Script) NewTrial() *Trial {
	return newTrial(newScript(s.definition, s.options.forTrial()))
}

// LoadTrial is [Load] for a script that only runs in a trial. It needs no [Options.Log].
func LoadTrial(src Source, opts Options) (*Trial, error) {
	opts.Patient = true
	s, err := Load(src, opts.forTrial())
	if err != nil {
		return nil, err
	}
	return newTrial(s), nil
}

func newTrial(s *Script) *Trial {
	s.closed.Store(true) // a closed script replaces no runtime in the background; Prepare does that
	return &Trial{s}
}

func (o Options) forTrial() Options {
	silent := logrus.New()
	silent.SetOutput(io.Discard)
	o.Log, o.OnCall, o.Workers, o.MaxRuntimes = silent, nil, 1, 1
	return o
}

// Prepare creates a runtime and runs the top-level code, unless the trial has a runtime. It has none at
// first, and after a timeout.
func (t *Trial) Prepare() error {
	if rt := t.script.build(0); rt != nil {
		return <-rt.built
	}
	return nil
}

// Decide is like [Script.RouteWith]. It calls Prepare, and fails if that does.
func (t *Trial) Decide(r Request, m CallOptions) Decision {
	if err := t.Prepare(); err != nil {
		return t.script.fail(Exception, err)
	}
	return t.script.RouteWith(r, m)
}

// An Observation is a decision together with what the script has done on the way to it.
type Observation struct {
	Decision Decision
	// Prefixes lists the arguments of req.pathIn in order, with repetitions.
	Prefixes []Prefix
	// Compared lists the paths that the code compares with that of a request by other means, as in
	// req.path.startsWith('/admin'), whether or not this call has got there. It may have repetitions.
	Compared []Prefix
	// Unfinished says where the call has left async code behind. It is nil if there is none.
	Unfinished error
	// LacksToken is set if the call has asked for a token that the configuration does not have.
	LacksToken bool
}

// A Prefix is an argument of req.pathIn, or another text that the path is compared with.
type Prefix struct {
	Path string
	// Secret is set if the path may come from a secret, and so must not be shown.
	Secret bool
}

// Observe is like Decide, and also returns what the script has done.
func (t *Trial) Observe(r Request, m CallOptions) Observation {
	var o Observation
	t.script.observed = &o
	defer func() { t.script.observed = nil }()
	o.Decision = t.Decide(r, m)
	for _, path := range t.script.found.Paths {
		o.Compared = append(o.Compared, Prefix{Path: path, Secret: t.script.isSecretPrefix(path)})
	}
	return o
}

// Warnings is like [Script.Warnings], with the mistakes that the calls of the trial have revealed.
func (t *Trial) Warnings() []string { return t.script.Warnings() }

// Version returns the version of the script.
func (t *Trial) Version() string { return t.script.Version() }

// Close waits for the trial's goroutines, and for a running call, which ends at its timeout.
func (t *Trial) Close() { t.script.Close() }
