package compose

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/mattn/go-shellwords"
)

// process describes how a sidecar in the container of a service runs its app.
type process struct {
	Target
	service   *service
	image     Image
	variables environment   // of its container
	kept      configuration // its outrider.yaml, if that stays
	keys      mapping       // for the override file
	words     []string      // the app's command line, with the values of variables
	notes     []string
	comments  []string // notes that only the override file has
}

// programPath is the sidecar's program in the container of an app.
const programPath = "/outrider/outrider"

// process puts the sidecar in front of the entrypoint of a service. The command stays separate, so that
// `compose run SERVICE COMMAND` replaces only that.
func (p *project) process(t Target, s *service, o Options) (*process, error) {
	if err := p.checkNotPHP(t, s, o); err != nil {
		return nil, err
	}
	r := &process{Target: t, service: s, kept: o.Earlier.kept(t.Service)}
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
	r.variables = p.environment(s, r.image)
	if err := r.start(o.App); err != nil {
		return nil, err
	}
	if err := r.stop(); err != nil {
		return nil, err
	}
	r.notes = append(r.notes, s.unreadFiles...)
	r.keepState()
	r.noteMemory()
	r.noteKept()
	r.noteHooks()
	return r, p.checkCopy(s, r.keys)
}

func (r *process) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

func (r *process) comment(format string, args ...any) {
	r.comments = append(r.comments, fmt.Sprintf(format, args...))
}

// setVariable adds a variable to the service's environment.
func (r *process) setVariable(name, value string) {
	r.keys = r.keys.with("environment", r.keys.section("environment").with(name, value))
}

// noteKept names the settings that a new configuration would have, and one that stays lacks.
func (r *process) noteKept() {
	if r.kept.mapping == nil {
		return
	}
	if r.kept.get("app", "sighup") == nil {
		r.note("`kill -s HUP` reloads the sidecar of %s; to send it to the app, write app.sighup: forward in its outrider.yaml", r.Service)
	}
	if r.kept.get("log", "access") == nil {
		r.note("the sidecar of %s logs failed requests to standard output; to leave that to the app, write log.access.file: /dev/stderr in its outrider.yaml", r.Service)
	}
}

// noteHooks warns of hooks that inherit the entrypoint of the override file, even in place of that of their own image.
func (r *process) noteHooks() {
	for _, item := range items(r.service.get("pre_start")) {
		if hook, _ := item.(mapping); hook.get("entrypoint") == nil {
			r.note("a pre_start hook of %s now inherits the entrypoint that starts the sidecar and the app; "+
				"if it has its own image, or fails, give it its own entrypoint, or [] for none", r.Service)
			return
		}
	}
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
	if slices.Equal(s.split(entrypoint), []string{""}) { // Docker's way to remove an entrypoint
		entrypoint = []any{}
	}
	if len(app) > 0 {
		if first := s.split(entrypoint); len(first) > 0 && startsApp(first, len(s.split(command)) > 0, app) {
			r.note("the command after -- replaces the entrypoint of %s, which starts the app itself", r.Service)
			entrypoint = []any{}
		}
		command = verbatim(app)
		written = command
	}
	if r.words = append(s.split(entrypoint), s.split(command)...); len(r.words) == 0 {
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
	r.declareCommand()
	return nil
}

// commandVariable holds the app's command, so that the sidecar runs that of `compose run` only once.
const commandVariable = "OUTRIDER_APP__COMMAND"

// declareCommand sets commandVariable, unless the project does. It would not help a worker, in whose
// place every command counts as ready.
func (r *process) declareCommand() {
	if _, isSet := r.variables.lookup(commandVariable); isSet || r.Port == 0 {
		return
	}
	if !r.holdsCommand() {
		r.noteUndeclaredCommand()
		return
	}
	r.setVariable(commandVariable, escape(quoteList(r.words)))
	r.comment("%s repeats the entrypoint after -- and the command of %s, so change them together; "+
		"any other command that never listens runs only once", commandVariable, r.Service)
}

// noteUndeclaredCommand says how to keep a migration from being repeated. Only the override file says so,
// unless the configuration starts the app again.
func (r *process) noteUndeclaredCommand() {
	const advice = "app.idle and app.restart can repeat a migration in `run %s`; to prevent that, set %s in each file " +
		"that sets its command: the override's entrypoint after --, and then that command"
	r.comment(advice, r.Service, commandVariable)
	if r.kept.get("app", "idle") != nil || textOf(r.kept.get("app", "restart")) == "always" {
		r.note(advice, r.Service, commandVariable)
	}
}

// holdsCommand reports whether the override file alone determines the app's command line. A copy of the
// project's command would be wrong after an edit, or with a further file, and the app would count as a one-off command.
func (r *process) holdsCommand() bool {
	if !r.keys.has("command") && strings.Join(scalars(r.service.get("command")), "") != "" {
		return false
	}
	entrypoint := r.keys.get("entrypoint")
	if line, ok := entrypoint.(string); ok && strings.ContainsAny(line, `\;&|<>`) { // shellwords and Python's shlex split these differently
		return false
	}
	return !slices.ContainsFunc(scalars(entrypoint), hasVariable) // a command in the override has none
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
func (s *service) split(value any) []string {
	if line, ok := value.(string); ok {
		words, _ := shellwords.Parse(s.resolve(line)) // none if compose would refuse it
		return words
	}
	return s.resolveAll(value)
}

// startsApp reports whether an entrypoint is the app, and not a wrapper that runs its arguments.
func startsApp(entrypoint []string, hasCommand bool, app []string) bool {
	last := entrypoint[len(entrypoint)-1]
	isWrapper := hasCommand || len(entrypoint) == 1 || last == "--" || strings.HasSuffix(last, ".sh")
	return !isWrapper || isInitSystem(entrypoint[0]) || path.Base(entrypoint[0]) == path.Base(app[0])
}

// attach returns the keys of the service in the override file. It starts after the given one-time services,
// and mounts the volumes of the same names, and that for its state.
func (r *process) attach(o Options, needs ...provider) mapping {
	var volumes []any
	var first mapping
	for _, need := range needs {
		volumes = append(volumes, need.mount())
		first = append(first, need.done())
	}
	volumes = append(volumes, stateVolume(r.Service)+":"+appStateFolder, folderMount(o.Folder, r.Service))
	return r.keys.with("volumes", volumes).with("depends_on", append(first, stateProvider().done()))
}
