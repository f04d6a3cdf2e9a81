package compose

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// useHealthCheck makes the service's health check the sidecar's app.ready, so that a replica gets no calls
// before it has passed.
func (m *member) useHealthCheck() {
	command := m.healthCommand()
	line := strings.Join(m.service.resolveAll(command), " ")
	isOwn := strings.Contains(line, "outrider healthcheck") // it would wait for itself
	if len(command) == 0 || m.Port == 0 || isOwn || m.kept.get("app", "ready") != nil {
		return
	}
	if sendsSignal(line) {
		m.note("the health check of %s can kill the app, so only Docker runs it, and a replica gets calls once it accepts connections; "+
			"to wait longer, write the check without the kill as app.ready in its outrider.yaml", m.Service)
		return
	}
	var read []string
	list := quoteList(scalars(command))
	if json.Unmarshal([]byte(m.service.resolve(list)), &read) != nil || !slices.Equal(read, m.service.resolveAll(command)) {
		m.note("the sidecar of %s does not wait for its health check, because a variable in that has a quote or a backslash; "+
			"let the check's shell read the variable, as in $$NAME, and run init again", m.Service)
		return
	}
	m.setVariable("OUTRIDER_APP__READY", list)
	m.note("a replica of %s gets no calls until its health check has passed once; if that check is broken, it gets none", m.Service)
	m.note("the sidecar runs the health check of %s as soon as that listens; if a failed check stops the app, write app.ready: [] in its outrider.yaml, and run init again", m.Service)
	if m.service.text("healthcheck", "timeout") != "" {
		m.comment("the sidecar of %s does not use the health check's timeout; it ends a check that hangs after app.start", m.Service)
	}
}

var killCommand = regexp.MustCompile(`(?:^|[\s;&|('"]|bin/)(?:p?kill|killall5?)(\s+-(?:s\s*)?0)?(?:$|[\s;)'"])`)

// sendsSignal reports whether a command line signals a process, as in `check || kill 1`. Signal 0 only tests
// that the process exists.
func sendsSignal(line string) bool {
	return slices.ContainsFunc(killCommand.FindAllStringSubmatch(line, -1), func(found []string) bool { return found[1] == "" })
}

// healthCommand returns the command of the health check in the project or the image, as written; nil if
// there is none.
func (r *process) healthCommand() []any {
	if isTrue(r.service.text("healthcheck", "disable")) {
		return nil
	}
	test := items(r.service.get("healthcheck", "test"))
	if line, ok := r.service.get("healthcheck", "test").(string); ok {
		test = []any{"CMD-SHELL", line}
	}
	if len(test) == 0 {
		test = verbatim(r.image.HealthTest)
	}
	switch {
	case len(test) < 2:
		return nil
	case test[0] == "CMD-SHELL":
		return append([]any{"/bin/sh", "-c"}, test[1:]...)
	case test[0] == "CMD":
		return test[1:]
	}
	return nil
}
