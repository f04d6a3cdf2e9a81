package rollout

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
	"outrider/scripting/record"
	"outrider/sidecar/internal/alarm"
	"outrider/sidecar/watch"
)

// Shadowing selects the shadow script. Its fields are those of script.shadow.
type Shadowing struct {
	File   string  // "" for none
	Sample float64 // share of the requests, 0 to 1
}

const (
	shadowQueue       = 256         // requests that may wait for the shadow; others are dropped
	shadowBodies      = 4 << 20     // bytes of their bodies at which the queue is full
	shadowLogInterval = time.Minute // how often changed results are logged
)

// A shadow runs a second script on a sample of the requests and compares its decisions with
// the active ones. It never routes a request. A request only pays for copying its head into a
// queue, which drops when it is full; a separate goroutine runs the script.
type shadow struct {
	log     logrus.FieldLogger
	options Options
	on      atomic.Pointer[shadowScript] // nil for none
	queue   chan shadowJob
	queued  atomic.Int64 // bytes of the bodies in queue
	counts  ShadowCounts

	mu     sync.Mutex // guards the fields below
	wanted *Configuration
	state  ShadowStatus
}

// ShadowCounts count the sampled requests since the start.
type ShadowCounts struct{ Same, Moved, Failed, Dropped atomic.Uint64 }

// shadowScript is a loaded shadow script.
type shadowScript struct {
	script *scripting.Script
	sample float64
	mask   func(string) string
}

// A shadowJob is a sampled request with the decision that was used.
type shadowJob struct {
	request requestCopy
	decided record.Decision
}

// ShadowStatus describes the shadow script and its results.
type ShadowStatus struct {
	File    string
	Version string // "" if the file has no working script
	Fault   error  // why not
	Moves   record.Moves
	Failed  int // requests on which the shadow script failed
}

func newShadow(o Options) *shadow {
	return &shadow{log: o.Log, options: o, queue: make(chan shadowJob, shadowQueue)}
}

// want sets the configuration; run applies it.
func (s *shadow) want(c *Configuration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wanted = c
}

// offer queues a request for the shadow script if it is part of the sample.
func (s *shadow) offer(r scripting.Request, d *scripting.Decision) {
	on := s.on.Load()
	if on == nil || d.Outcome == scripting.Timeout || rand.Float64() >= on.sample || !claim(r) {
		return
	}
	if len(s.queue) == cap(s.queue) { // avoids a useless copy
		s.counts.Dropped.Add(1)
		return
	}
	request := copyRequest(r)
	if !on.script.ReadsBody() {
		request.body = nil
	}
	size := int64(len(request.body))
	if s.queued.Add(size)-size > shadowBodies {
		s.drop(size)
		return
	}
	select {
	case s.queue <- shadowJob{request, record.DecisionOf(*d)}:
	default:
		s.drop(size)
	}
}

// drop counts a request for which the queue has no room.
func (s *shadow) drop(bodySize int64) {
	s.queued.Add(-bodySize)
	s.counts.Dropped.Add(1)
}

// run processes the queue and reloads the changed script until ctx is done.
func (s *shadow) run(ctx context.Context) {
	defer s.replace(nil, ShadowStatus{})
	look := time.NewTimer(alarm.Next(time.Second))
	defer look.Stop()
	tell := time.NewTicker(shadowLogInterval)
	defer tell.Stop()
	w := shadowFiles{shadow: s}
	w.look()
	for {
		select {
		case one := <-s.queue:
			s.ask(one)
			s.queued.Add(-int64(len(one.request.body)))
		case <-look.C:
			w.look()
			look.Reset(alarm.Next(time.Second))
		case <-tell.C:
			w.log()
		case <-ctx.Done():
			return
		}
	}
}

// ask runs the shadow script on a request and counts the result.
func (s *shadow) ask(one shadowJob) {
	on := s.on.Load()
	if on == nil {
		return
	}
	d := on.script.Route(&one.request)
	if one.request.incomplete { // the decision may depend on an input that the active version did not need
		s.counts.Dropped.Add(1)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	moved := s.state.Moves.Add(one.decided, record.DecisionOf(d), one.request.method+" "+on.mask(one.request.path))
	switch {
	case d.Outcome.Failed():
		s.state.Failed++
		s.counts.Failed.Add(1)
	case moved:
		s.counts.Moved.Add(1)
	default:
		s.counts.Same.Add(1)
	}
}

// replace replaces the shadow script and closes the old one.
func (s *shadow) replace(next *shadowScript, state ShadowStatus) {
	old := s.on.Swap(next)
	s.mu.Lock()
	s.state = state
	s.mu.Unlock()
	if old != nil {
		old.script.Close()
	}
}

func (s *shadow) status() ShadowStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.state
	state.Moves = s.state.Moves.Clone()
	return state
}

// shadowFiles tracks the files of the shadow script.
type shadowFiles struct {
	shadow *shadow
	active Settings
	files  Files

	next   time.Time // of the next check, unless the settings change
	logged int       // number of moves and failures last logged
}

// look loads the shadow script if its files or the settings have changed.
func (w *shadowFiles) look() {
	s := w.shadow
	s.mu.Lock()
	config := *s.wanted
	s.mu.Unlock()
	wanted := &config.Settings
	wanted.File, wanted.Tests = wanted.Shadow.File, []string{}
	isSame := reflect.DeepEqual(*wanted, w.active)
	if isSame && time.Now().Before(w.next) {
		return
	}
	w.next = time.Now().Add(watch.PollInterval(len(w.files.names)) - time.Second)
	if now, _ := w.files.Look(); isSame && !now.Changed {
		return
	}
	w.active, w.logged = *wanted, 0
	if wanted.File == "" {
		w.files = Files{}
		s.replace(nil, ShadowStatus{})
		return
	}
	s.options.beforeLongWork()
	from, err := w.files.read(*wanted)
	state := ShadowStatus{File: wanted.File, Fault: err}
	var next *shadowScript
	if err == nil {
		next, state.Fault = s.load(&config, from)
	}
	if state.Fault != nil {
		s.log.Errorf("shadow script refused, shadowing is off: %v", state.Fault)
	} else {
		state.Version = from.hash()
		s.log.Infof("shadow script %s, version %s, runs on %g%% of the requests", from.Name, state.Version, 100*next.sample)
	}
	s.replace(next, state)
}

func (s *shadow) load(c *Configuration, from snapshot) (*shadowScript, error) {
	options := c.scripting(&from, &s.options)
	options.Log, options.Workers = s.log.WithField("shadow", true), 1
	script, err := scripting.Load(from.source(), options)
	if err != nil {
		return nil, err
	}
	return &shadowScript{script, c.Settings.Shadow.Sample, record.MaskText(c.Settings.Env)}, nil
}

// log logs the results if they have changed.
func (w *shadowFiles) log() {
	state := w.shadow.status()
	if now := state.Moves.Moved + state.Failed; now != w.logged {
		w.logged = now
		w.shadow.log.Infof("shadow script, version %s: %s%s", state.Version, state.Moves.String(), failures(state.Failed))
	}
}

func failures(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("; it failed on %d", n)
}
