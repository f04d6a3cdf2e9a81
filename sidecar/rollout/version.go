package rollout

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"outrider/scripting"
	"outrider/scripting/bundle"
	"outrider/scripting/cases"
	"outrider/scripting/record"
	"outrider/sidecar/watch"
)

// A version is one state of the script's files, loaded and ready to route.
type version struct {
	*retained // its entry in the history

	script   *scripting.Script
	settings Settings
	mask     func(string) string
	tests    int // number of tests passed

	quarantined atomic.Bool // not called, because too many calls did not end
	stuck       stuckCalls  // guarded by Versions.changing
}

// A snapshot contains everything a version is built from. It is part of the files in
// state_dir.
type snapshot struct {
	Name  string    `json:"name"`          // file name of the script
	Code  []byte    `json:"code"`          // bundled
	Map   []byte    `json:"map,omitempty"` // source map; see scripting.Source
	Data  []byte    `json:"data,omitempty"`
	Tests [][]byte  `json:"tests,omitempty"`
	Kept  time.Time `json:"kept"`
}

func (from *snapshot) source() scripting.Source {
	return scripting.Source{Name: from.Name, Code: from.Code, Map: from.Map}
}

// hash returns the name of the version.
func (from *snapshot) hash() string {
	return hashOf(append([][]byte{from.Code, from.Data}, from.Tests...)...)
}

func (from *snapshot) codeHash() string { return hashOf(from.Code) }

func (from *snapshot) identity() identity { return identity{from.hash(), from.codeHash()} }

func (from *snapshot) size() int {
	n := len(from.Code) + len(from.Map) + len(from.Data)
	for _, tests := range from.Tests {
		n += len(tests)
	}
	return n
}

func (from *snapshot) subject(s Settings) cases.Subject {
	return cases.Subject{Source: from.source(), Options: s.scripting(from), Clusters: s.Clusters, Imports: s.Imports}
}

func (s *version) name() string { return s.snapshot.Name }

func (s *version) isGuard() bool { return s.script.Access().Guard != "" }

func (s *version) route(r scripting.Request) scripting.Decision {
	if s.quarantined.Load() {
		return s.fail(scripting.Busy, ErrQuarantined)
	}
	return s.script.Route(r)
}

func (s *version) decided(d scripting.Decision) Decision {
	return Decision{Decision: d, Version: s.hash, by: s}
}

// ErrQuarantined is the error of decisions by a version that is no longer called.
var ErrQuarantined = errors.New("the script is disabled: too many of its calls are stuck")

// fail returns the decision for a call that failed outside the script, according to on_error.
func (s *version) fail(o scripting.Outcome, err error) scripting.Decision {
	return scripting.Decision{Cluster: s.script.OnError(), Outcome: o, Err: err}
}

// build creates a version from the files and runs its tests. The caller holds changing.
func (v *Versions) build(s Settings) (*version, error) {
	from, err := v.read(s)
	if err != nil {
		return nil, err
	}
	if banned := v.bans.find(from.identity()); banned != nil {
		return nil, banned
	}
	return v.buildFrom(s, from)
}

func (v *Versions) buildFrom(s Settings, from snapshot) (*version, error) {
	next, err := v.load(s, from)
	if err != nil {
		return nil, err
	}
	if next.tests, err = v.test(s, &from); err != nil {
		v.retire(next)
		return nil, err
	}
	return next, nil
}

// read reads the files. It records their digest from before, so that a change during the read
// is noticed later.
func (v *Versions) read(s Settings) (from snapshot, err error) {
	for range 3 {
		v.seen = v.contents.DigestDirs(v.files)
		var files []string
		if from, files, err = read(s); slices.Equal(files, v.files) {
			break
		}
		v.files = files // not part of the digest yet
	}
	v.inFiles = identity{}
	if err == nil {
		v.inFiles = from.identity()
	}
	return from, err
}

// read reads the files and returns their names, also after an error.
func read(s Settings) (from snapshot, files []string, err error) { return readWith(s, nil) }

// readWith is read with text in place of the script's own file; nil reads the file.
func readWith(s Settings, text []byte) (from snapshot, files []string, err error) {
	b, err := bundle.Build(s.File, bundle.Options{Imports: s.Imports, Text: text})
	files = append(b.Files, s.files()...)
	if err != nil {
		if _, ofScript := errors.AsType[*scripting.LoadError](err); !ofScript {
			err = fmt.Errorf("script.file: %w", err)
		}
		return from, files, err
	}
	from = snapshot{Name: b.Source.Name, Code: b.Source.Code, Map: b.Source.Map}
	if s.Data != "" {
		if from.Data, err = watch.ReadFile(s.Data, scripting.MaxData); err != nil {
			return from, files, fmt.Errorf("script.data: %w", err)
		}
	}
	for _, file := range s.Tests {
		text, err := watch.ReadFile(file, cases.MaxTable)
		if err != nil {
			return from, files, fmt.Errorf("script.tests: %w", err)
		}
		from.Tests = append(from.Tests, text)
	}
	return from, files, nil
}

// load loads a version. The caller closes it with retire.
func (v *Versions) load(s Settings, from snapshot) (*version, error) {
	r := &retained{snapshot: from, hash: from.hash(), calls: new(callCounts), standing: unproven}
	return v.loadVersion(s, r, v.options.Check || v.routing.Load().active != nil)
}

// loadRetained loads a version of the history.
func (v *Versions) loadRetained(s Settings, r *retained) (*version, error) {
	return v.loadVersion(s, r, false)
}

func (v *Versions) loadVersion(s Settings, r *retained, rejectFailing bool) (*version, error) {
	options := s.scripting(&r.snapshot)
	options.RejectFailing, options.Mask, options.BeforeLongWork = rejectFailing, record.Mask(s.Env), v.options.BeforeLongWork
	options.Log, options.Clusters, options.Ask = v.log, v.options.Clusters, v.options.ask
	v.options.verifyTokensIn(&options)
	if s.Clusters != nil {
		options.Configured = cases.NewSimulatedClusters(s.Clusters)
	}
	if s.Record > 0 {
		secrets := record.SecretsOf(s.Env)
		options.OnCall = func(n *scripting.Inputs, d scripting.Decision) { v.note(r.hash, secrets, n, d) }
	}
	script, err := scripting.Load(r.snapshot.source(), options)
	if err != nil {
		return nil, err
	}
	loaded := &version{retained: r, script: script, settings: s, mask: record.MaskText(s.Env)}
	r.guard = loaded.isGuard()
	return loaded, nil
}

// scripting returns the settings for package scripting.
func (s Settings) scripting(from *snapshot) scripting.Options {
	return scripting.Options{
		Timeout: s.Timeout, OnError: s.OnError, OnErrorImplied: s.OnErrorImplied, DefaultCluster: s.DefaultCluster,
		Version: from.hash(), Data: from.Data, DataName: filepath.Base(s.Data), Env: s.Env, ListedEnv: s.ListedEnv, Backtracking: s.Backtracking, Tokens: s.Tokens,
	}
}

// files returns the files named in the settings, except the script.
func (s Settings) files() []string {
	files := slices.Clone(s.Tests)
	if s.Tests == nil {
		files = cases.FindTests(s.File)
	}
	if s.Data != "" {
		files = append(files, s.Data)
	}
	return files
}

// Subject returns the script in the files for tests and explanations outside a sidecar, with
// the settings and the version name that it would have in production.
func Subject(s Settings) (cases.Subject, error) {
	from, files, err := read(s)
	subject := from.subject(s)
	subject.Files = files
	return subject, err
}

// verifyTokensIn lets a script verify tokens.
func (o *Options) verifyTokensIn(script *scripting.Options) {
	script.TokenVerifier, script.VerifyToken = o.TokenVerifier, o.VerifyToken
}
