package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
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
	r.keepStopTime()
	if s.hasCapability("SETUID") && !s.hasCapability("KILL") {
		r.keys = r.keys.with("cap_add", []any{"KILL"})
		r.note("%s gets the capability KILL; without it, the sidecar could not stop an app that has changed its user", r.Service)
	}
	return nil
}

const (
	dockerGrace  = 10 * time.Second // the default of stop_grace_period
	defaultDrain = 2 * time.Second  // of shutdown.drain
	maxGrace     = time.Hour        // of shutdown.grace
	exitTime     = time.Second      // for the sidecar, after the app has ended
)

// keepStopTime leaves the app the time to stop that it had. Requests in progress may delay its stop signal
// by half of shutdown.grace, so that is twice the time.
func (r *process) keepStopTime() {
	had, err := time.ParseDuration(r.service.text("stop_grace_period"))
	if err != nil {
		had = dockerGrace
	}
	if written := textOf(r.service.get("stop_grace_period")); strings.Contains(written, "$") {
		r.note("the time to stop of %s is computed from %v; run init again after you change %s", r.Service, had, written)
	}
	grace, configured := r.kept.duration("shutdown", "grace")
	if !configured {
		grace = min(2*max(had, time.Second), maxGrace)
		r.setVariable("OUTRIDER_SHUTDOWN__GRACE", grace.String())
	}
	if grace/2 < had {
		r.note("%s had %v to stop; with a shutdown.grace of %v, slow requests can leave it only half of that grace", r.Service, had, grace)
	}
	drain, configured := r.kept.duration("shutdown", "drain")
	if !configured {
		drain = defaultDrain
	}
	seconds := (drain + grace + exitTime + time.Second - 1) / time.Second
	r.keys = r.keys.with("stop_grace_period", fmt.Sprintf("%ds", int64(seconds)))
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
