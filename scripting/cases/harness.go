package cases

import (
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
)

// A Subject is a script under test with its production settings.
type Subject struct {
	Source   scripting.Source
	Options  scripting.Options // Log, Clusters and OnCall are replaced by the harness
	Clusters []Cluster         // configured clusters
	Imports  []string          // additional directories from which tests may import
	Files    []string          // source files of the script, if known

	MaxBody   int64    // script.body in bytes; 0 means its default
	Listeners []string // names of the configured listeners; nil if they are unknown
}

// A Harness is a loaded script that runs for simulated requests, one at a time.
type Harness struct {
	script  *scripting.Script
	console logLines
	// warningsAtLoad is the number of warnings that the script had before its first call.
	warningsAtLoad int
}

// NewHarness loads a script. An error in the script is a [*scripting.LoadError]. The
// caller closes the harness.
func NewHarness(s Subject) (*Harness, error) {
	b := new(Harness)
	log := logrus.New()
	log.SetOutput(io.Discard)
	log.AddHook(&b.console)
	s.Options.Log, s.Options.Clusters, s.Options.OnCall = log, NewSimulatedClusters(s.Clusters), nil
	s.Options.Workers, s.Options.UnlimitedConsole, s.Options.Patient = 1, true, true
	script, err := scripting.Load(s.Source, s.Options)
	if err != nil {
		return nil, err
	}
	b.script, b.warningsAtLoad = script, len(script.Warnings())
	return b, nil
}

// Close releases the script.
func (b *Harness) Close() { b.script.Close() }

// Version returns the version of the script.
func (b *Harness) Version() string { return b.script.Version() }

// Route runs the script for a request. It also returns the console output and the
// warnings of the call.
func (b *Harness) Route(r scripting.Request, at scripting.CallOptions) (d scripting.Decision, console []string) {
	return b.ask(func() scripting.Decision { return b.script.RouteWith(r, at) })
}

// RouteOnce is Route in a new runtime, see [scripting.Script.RouteOnce].
func (b *Harness) RouteOnce(r scripting.Request, at scripting.CallOptions) (d scripting.Decision, console []string) {
	return b.ask(func() scripting.Decision { return b.script.RouteOnce(r, at) })
}

func (b *Harness) ask(route func() scripting.Decision) (d scripting.Decision, console []string) {
	b.console.take()
	d = route()
	return d, b.console.take()
}

// reportWarnings adds the mistakes that calls have revealed. It leaves out those of the load, which may be due to
// the data or the variables of one case.
func (b *Harness) reportWarnings(r *Report) {
	for _, warning := range b.script.Warnings()[b.warningsAtLoad:] {
		if !slices.Contains(r.Warnings, warning) {
			r.Warnings = append(r.Warnings, warning)
		}
	}
}

// logLines collects the console output of a case. It implements logrus.Hook.
type logLines struct {
	mu   sync.Mutex
	kept []string
}

// Levels implements logrus.Hook.
func (*logLines) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements logrus.Hook.
func (l *logLines) Fire(e *logrus.Entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = append(l.kept, e.Level.String()+": "+strings.TrimPrefix(e.Message, "script says: "))
	return nil
}

// take returns the messages since the last call.
func (l *logLines) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := l.kept
	l.kept = nil
	return kept
}
