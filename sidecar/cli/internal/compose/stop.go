package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/xhit/go-str2duration/v2"
)

// stop passes the stop signal and the time to stop on to the app.
func (r *process) stop() error {
	s := r.service
	signal, known := signalName(cmp.Or(s.text("stop_signal"), r.image.StopSignal, "SIGTERM"))
	if !known {
		return s.errorAt("stop_signal", "the sidecar cannot stop an app with %s; write stop_signal: SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2 or SIGWINCH", signal)
	}
	if written := textOf(s.get("stop_signal")); strings.Contains(written, "$") && s.resolve(written) == signal {
		signal = written
	}
	if signal != "SIGTERM" {
		r.keys = r.keys.with("stop_signal", "SIGTERM")
		r.setVariable("OUTRIDER_APP__STOP_SIGNAL", signal)
	}
	if err := r.keepStopTime(); err != nil {
		return err
	}
	if s.hasCapability("SETUID") && !s.hasCapability("KILL") {
		r.keys = r.keys.with("cap_add", []any{"KILL"})
		r.note("%s gets the capability KILL; without it, the sidecar could not stop an app that has changed its user", r.Service)
	}
	return nil
}

const (
	dockerGrace  = 10 * time.Second        // the default of stop_grace_period
	defaultDrain = 2 * time.Second         // of shutdown.drain
	defaultGrace = 8 * time.Second         // of shutdown.grace, for a separate sidecar
	maxPending   = 7 * 24 * time.Hour      // of shutdown.pending
	requestTime  = 3500 * time.Millisecond // by which requests can delay the app's stop signal, unless shutdown.grace is written
	exitTime     = time.Second             // for the sidecar, after the app or the last request has ended
)

// keepStopTime leaves the app the time to stop that it had. The sidecar waits for its app, so Docker has to add
// only the time that passes before the app gets its signal.
func (r *process) keepStopTime() error {
	had, notes, err := r.service.stopTime()
	r.notes = append(r.notes, notes...)
	grace, configured := r.kept.shutdown("grace")
	switch {
	case !configured:
		grace = requestTime + had
	case grace/2 < had:
		r.note("%s had %v to stop; with a shutdown.grace of %v, slow requests can leave it only half of that grace", r.Service, had, grace)
	}
	pending, _ := r.kept.shutdown("pending")
	r.keys = r.keys.with("stop_grace_period", r.kept.stopPeriod(pending+grace))
	return err
}

// keepStopTime lets a separate sidecar finish the requests that its app may finish. It sets shutdown.pending, because
// with a longer grace, one open stream would keep callers out for all of that time.
func (m *plan) keepStopTime(s *service, kept configuration) error {
	had, notes, err := s.stopTime()
	m.notes = append(m.notes, notes...)
	grace, configured := kept.shutdown("grace")
	if !configured {
		grace = defaultGrace
	}
	pending, configured := kept.shutdown("pending")
	if !configured && had > max(dockerGrace, kept.drain()+grace) {
		pending = min(had, maxPending)
		m.sidecarVariables = append(m.sidecarVariables, "OUTRIDER_SHUTDOWN__PENDING="+pending.String())
	}
	if limit := kept.drain() + pending + grace; limit < had {
		m.notes = append(m.notes, fmt.Sprintf("%s has %v to stop, but its sidecar ends requests after %v, the sum of shutdown.drain, pending and grace", m.Service, had, limit))
	}
	m.stopPeriod = kept.stopPeriod(pending + grace)
	return err
}

// stopTime returns the service's stop_grace_period, and a note if a variable decides it.
func (s *service) stopTime() (had time.Duration, notes []string, err error) {
	written, text := textOf(s.get("stop_grace_period")), s.text("stop_grace_period")
	if text == "" || hasVariable(text) { // the variable may be set only where the project runs
		had = dockerGrace
	} else if had, err = str2duration.ParseDuration(text); err != nil || had < 0 { // compose's parser, which also knows days and weeks
		return 0, nil, s.errorAt("stop_grace_period", "%s is not a time to stop; write one with a unit, such as 30s or 1m30s", written)
	}
	if hasVariable(written) {
		notes = []string{fmt.Sprintf("the time to stop of %s is computed from %v; run init again after you change %s", s.name, had, written)}
	}
	return had, notes, nil
}

// stopPeriod returns the stop_grace_period of a sidecar that needs this time after its drain.
func (c configuration) stopPeriod(afterDrain time.Duration) string {
	return fmt.Sprintf("%ds", int64((c.drain()+afterDrain+exitTime+time.Second-1)/time.Second))
}

func (c configuration) drain() time.Duration {
	if drain, configured := c.shutdown("drain"); configured {
		return drain
	}
	return defaultDrain
}

// hasCapability reports whether the service keeps one of the capabilities that Docker gives by default.
func (s *service) hasCapability(name string) bool {
	lists := func(key string) bool {
		return slices.ContainsFunc(s.resolveAll(s.get(key)), func(written string) bool {
			return slices.Contains([]string{name, "ALL"}, strings.TrimPrefix(strings.ToUpper(written), "CAP_"))
		})
	}
	return lists("cap_add") || !lists("cap_drop")
}

// signalName returns a signal as app.stop_signal spells it. The numbers are those of Linux.
func signalName(written string) (name string, known bool) {
	for number, name := range map[string]string{"1": "HUP", "2": "INT", "3": "QUIT", "10": "USR1", "12": "USR2", "15": "TERM", "28": "WINCH"} {
		if written == number || strings.TrimPrefix(strings.ToUpper(written), "SIG") == name {
			return "SIG" + name, true
		}
	}
	return written, false
}
