package compose

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mattn/go-shellwords"
)

// process describes how a sidecar in the container of a service runs its app.
type process struct {
	Target
	service *service
	image   Image
	keys    mapping  // for the override file
	words   []string // the app's command line, with the values of variables
	notes   []string
}

// programPath is the sidecar's program in the container of an app.
const programPath = "/outrider/outrider"

// process puts the sidecar in front of the entrypoint of a service. The command stays separate, so that
// `compose run SERVICE COMMAND` replaces only that.
func (p *project) process(t Target, s *service, o Options) (*process, error) {
	r := &process{Target: t, service: s}
	var unknown error
	r.image, unknown = p.image(s, o)
	switch {
	case unknown == nil:
	case s.get("entrypoint") != nil:
		r.note("if the image of %s has a STOPSIGNAL, it is not kept: %v", t.Service, unknown)
	case len(o.App) > 0:
		r.note("if the image of %s has an ENTRYPOINT or STOPSIGNAL, it is not kept: %v", t.Service, unknown)
	default:
		return nil, s.errorAt("image", "the sidecar needs its entrypoint and command, but %v", unknown)
	}
	if err := r.start(o.App); err != nil {
		return nil, err
	}
	if err := r.stop(); err != nil {
		return nil, err
	}
	if port := s.text("environment", "PORT"); port != "" && port != strconv.Itoa(t.Port) {
		r.note("the variable PORT of %s is not %d; the sidecar replaces it with the port on which the app has to listen", t.Service, t.Port)
	}
	return r, p.checkCopy(s, r.keys)
}

func (r *process) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

// start sets entrypoint and command; app is the command that the user gave, if any.
func (r *process) start(app []string) error {
	s := r.service
	entrypoint, command := s.get("entrypoint"), s.get("command")
	var written any // the command, unless the project's stays
	// Docker uses the image's command if both are empty, but not next to the entrypoint of the override.
	if r.isEmpty(entrypoint) && r.isEmpty(command) {
		if line, _ := command.(string); strings.Contains(line, "$") && len(r.image.Cmd) > 0 {
			r.note("the command of %s is empty, so that of its image is copied; run init again after you set %s", r.Service, line)
		}
		command = verbatim(r.image.Cmd)
		written = command
	}
	if entrypoint == nil {
		entrypoint = verbatim(r.image.Entrypoint)
	}
	if slices.Equal(r.split(entrypoint), []string{""}) { // Docker's way to remove an entrypoint
		entrypoint = []any{}
	}
	if len(app) > 0 {
		if first := r.split(entrypoint); len(first) > 0 && startsApp(first, len(r.split(command)) > 0, app) {
			r.note("the command after -- replaces the entrypoint of %s, which starts the app itself", r.Service)
			entrypoint = []any{}
		}
		command = verbatim(app)
		written = command
	}
	if r.words = append(r.split(entrypoint), r.split(command)...); len(r.words) == 0 {
		return s.errorAt("command", "neither it nor its image has a command that can be read; write one under command")
	}
	if err := r.checkProgram(); err != nil {
		return err
	}
	sidecar := []string{programPath, "run", "-c", "/etc/outrider/outrider.yaml", "--"}
	if line, ok := entrypoint.(string); ok { // compose splits it after it has inserted the variables
		r.keys = r.keys.with("entrypoint", strings.Join(sidecar, " ")+" "+line)
	} else {
		r.keys = r.keys.with("entrypoint", append(verbatim(sidecar), items(entrypoint)...))
	}
	if len(items(written)) > 0 {
		r.keys = r.keys.with("command", written)
	}
	return nil
}

// checkProgram returns an error if the first program of the app cannot run below a sidecar.
func (r *process) checkProgram() error {
	switch program := r.words[0]; {
	case path.Base(program) == "outrider":
		return r.service.errorAt("image", "it already runs through a sidecar, %s; configure that one, or remove it from the image", program)
	case isInitSystem(program) && r.service.get("entrypoint") == nil:
		return r.service.errorAt("image", "it starts with %s, and init systems such as s6-overlay run only as process 1, which the sidecar would be; "+
			"write the app's own program under entrypoint, or give it a separate sidecar, without --services", program)
	}
	return nil
}

// isInitSystem reports whether a program is where s6-overlay, runit or systemd put theirs.
func isInitSystem(program string) bool {
	return slices.Contains([]string{"/init", "/sbin/init", "/usr/sbin/init"}, program) || slices.Contains([]string{"systemd", "runit-init"}, path.Base(program))
}

// isEmpty reports whether an entrypoint or command has no words.
func (r *process) isEmpty(value any) bool {
	if line, ok := value.(string); ok {
		return strings.TrimSpace(r.service.resolve(line)) == ""
	}
	return len(items(value)) == 0
}

// split returns the words of an entrypoint or command.
func (r *process) split(value any) []string {
	if line, ok := value.(string); ok {
		words, _ := shellwords.Parse(r.service.resolve(line)) // none if compose would refuse it
		return words
	}
	return r.service.resolveAll(value)
}

// startsApp reports whether an entrypoint is the app, and not a wrapper that runs its arguments.
func startsApp(entrypoint []string, hasCommand bool, app []string) bool {
	last := entrypoint[len(entrypoint)-1]
	isWrapper := hasCommand || len(entrypoint) == 1 || last == "--" || strings.HasSuffix(last, ".sh")
	return !isWrapper || isInitSystem(entrypoint[0]) || path.Base(entrypoint[0]) == path.Base(app[0])
}

// The sidecar drains for 2 s, and by default gives the app 7 s more. Docker waits 10 s by default.
const (
	dockerGrace = 10 * time.Second
	stopMargin  = 3 * time.Second // the drain, and time to exit
	stopPeriod  = "15s"
)

// stop passes the stop signal and the time to stop on to the app.
func (r *process) stop() error {
	s := r.service
	signal, known := signalName(cmp.Or(s.text("stop_signal"), r.image.StopSignal, "SIGTERM"))
	if !known {
		return s.errorAt("stop_signal", "the sidecar cannot stop an app with %s; write stop_signal: SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2 or SIGWINCH", signal)
	}
	var variables mapping
	if written := textOf(s.get("stop_signal")); strings.Contains(written, "$") && s.resolve(written) == signal {
		signal = written
	}
	if signal != "SIGTERM" {
		r.keys = r.keys.with("stop_signal", "SIGTERM")
		variables = variables.with("OUTRIDER_APP__STOP_SIGNAL", signal)
	}
	if period, err := time.ParseDuration(s.text("stop_grace_period")); err == nil && period > dockerGrace {
		variables = variables.with("OUTRIDER_SHUTDOWN__GRACE", min(period-stopMargin, time.Hour).String())
	} else {
		r.keys = r.keys.with("stop_grace_period", stopPeriod)
	}
	if len(variables) > 0 {
		r.keys = r.keys.with("environment", variables)
	}
	if s.hasCapability("SETUID") && !s.hasCapability("KILL") {
		r.keys = r.keys.with("cap_add", []any{"KILL"})
		r.note("%s gets the capability KILL; without it, the sidecar could not stop an app that has changed its user", r.Service)
	}
	return nil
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

// whyFixedPort returns the evidence that the app ignores PORT, or "" if there is none.
func (r *process) whyFixedPort() string {
	port := regexp.MustCompile(fmt.Sprintf(`(^|[\s=:]|^-p)%d($|[\s"'])`, r.Port))
	if slices.ContainsFunc(r.words, port.MatchString) {
		return fmt.Sprintf("its command names port %d (write $$PORT there)", r.Port)
	}
	words := strings.Fields(strings.Join(r.words, " ")) // also those of a script for sh -c
	usesPort := func(word string) bool { return strings.Contains(word, "$PORT") || strings.Contains(word, "${PORT") }
	if r.service.section("environment").has("PORT") || slices.ContainsFunc(words, usesPort) {
		return ""
	}
	for _, word := range words {
		if name := path.Base(word); slices.Contains(ignoringPort(), name) {
			return name + " ignores the variable PORT (if this app uses it, set PORT in its environment)"
		}
	}
	return ""
}

// ignoringPort returns servers and runtimes that read PORT only if they are set up for that.
func ignoringPort() []string {
	return []string{
		"nginx", "openresty", "httpd-foreground", "apache2-foreground", "haproxy", "caddy", "traefik", "prometheus",
		"java", "catalina.sh", "dotnet", "uvicorn", "flask", "runserver",
	}
}

// attach returns the keys of the service in the override file. It starts after the given one-time services,
// and mounts the volumes of the same names.
func (r *process) attach(o Options, needs ...provider) mapping {
	var volumes []any
	var first mapping
	for _, need := range needs {
		volumes = append(volumes, need.name+":"+need.folder+":ro")
		first = append(first, condition(need.name, "service_completed_successfully"))
	}
	return r.keys.with("volumes", append(volumes, o.Folder+"/"+r.Service+":/etc/outrider:ro")).with("depends_on", first)
}
