package compose

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// checkNotPHP returns an error if PHP-FPM listens on the target's port, and the sidecar would speak HTTP to it.
// init cannot write the key php, because it does not know which files are public, and which of them may run.
func (p *project) checkNotPHP(t Target, s *service, o Options) error {
	if t.Port == 0 || o.Earlier.kept(t.Service).hasPHP() || !p.listensAsPHP(t, s, o) {
		return nil
	}
	return s.errorAt("", "it runs PHP-FPM, which speaks FastCGI, so its sidecar needs the key php and the app's public files; "+
		"add that sidecar as docs/guides/php.md shows, or name the web server in front of %s instead", t.Service)
}

func (c configuration) hasPHP() bool {
	return slices.ContainsFunc(c.section("clusters").keys(), func(name string) bool {
		value := c.get("clusters", name, "php")
		return value != nil && textOf(value) != "false"
	})
}

// fpmPort is the usual port of PHP-FPM. Alone it is no evidence, because HTTP servers use it too.
const fpmPort = 9000

// listensAsPHP reports whether PHP-FPM is known to listen on the target's port. A start script could run an HTTP
// server beside it, and an image's name proves little, so those count only for its usual port.
func (p *project) listensAsPHP(t Target, s *service, o Options) bool {
	image, unknown := p.image(s, o)
	words := p.startWords(s, image, o.App)
	if len(words) == 0 {
		return t.Port == fpmPort && unknown != nil && !s.has("build") && isNamedFPM(s.text("image"))
	}
	commands := shellCommands(words)
	if len(commands) == 0 || !slices.ContainsFunc(commands[len(commands)-1], isFPM) || slices.ContainsFunc(slices.Concat(commands...), isWebServer) {
		return false
	}
	runsAlone := isFPM(words[0]) || len(words) > 1 && path.Base(words[0]) == "docker-php-entrypoint" && isFPM(words[1])
	return runsAlone || t.Port == fpmPort
}

// doubtAboutPHP returns a note if the target has the port of PHP-FPM, and its command cannot be known.
func (p *project) doubtAboutPHP(t Target, s *service, o Options) []string {
	if t.Port != fpmPort || o.Earlier.kept(t.Service).hasPHP() {
		return nil
	}
	if image, unknown := p.image(s, o); unknown == nil || len(p.startWords(s, image, o.App)) > 0 {
		return nil
	}
	return []string{"the image of " + t.Service + " could not be examined; if it runs PHP-FPM, this sidecar cannot work, and docs/guides/php.md shows one that does"}
}

// startWords returns the entrypoint and command of a service, with the values of variables; nil if they depend
// on an image that is unknown. app is the command that the user gave, if any.
func (p *project) startWords(s *service, image Image, app []string) []string {
	entrypoint, command := s.split(s.get("entrypoint")), s.split(s.get("command"))
	if len(app) > 0 {
		command = app
	}
	// The entrypoints of PHP's images pass a command that begins with a flag to their default one.
	if len(entrypoint) == 0 && (len(command) == 0 || strings.HasPrefix(command[0], "-")) {
		if len(image.Entrypoint)+len(image.Cmd) == 0 {
			return nil
		}
		command = slices.Concat(image.Cmd, command)
	}
	if s.get("entrypoint") == nil {
		entrypoint = image.Entrypoint
	}
	variables := p.environment(s, image)
	var words []string
	for _, word := range slices.Concat(entrypoint, command) {
		if word != "" {
			words = append(words, os.Expand(word, variables.value))
		}
	}
	return words
}

// shellCommands returns the words of each command in a command line, which may contain a script for sh -c.
func shellCommands(words []string) (commands [][]string) {
	line := regexp.MustCompile(`\d?>&\d|&>|["']`).ReplaceAllString(strings.Join(words, " "), " ")
	for _, command := range strings.FieldsFunc(line, func(c rune) bool { return strings.ContainsRune(";&\n", c) }) {
		if fields := strings.Fields(command); len(fields) > 0 {
			commands = append(commands, fields)
		}
	}
	return commands
}

// isFPM reports whether a word names PHP-FPM's program, to which Debian and Alpine add the version.
func isFPM(word string) bool {
	return strings.TrimRight(path.Base(word), "0123456789.") == "php-fpm"
}

// isWebServer reports whether a word names a web server, or a supervisor that may start one.
func isWebServer(word string) bool {
	return isInitSystem(word) || slices.Contains([]string{
		"nginx", "openresty", "apache", "apache2", "apache2ctl", "apachectl", "apache2-foreground", "httpd", "httpd-foreground",
		"caddy", "lighttpd", "supervisor", "supervisord", "multirun",
	}, path.Base(word))
}

// isNamedFPM reports whether an image has a name such as php:8-fpm or bitnami/php-fpm, but not php:8-fpm-nginx.
func isNamedFPM(image string) bool {
	parts := strings.FieldsFunc(path.Base(image), func(c rune) bool { return !unicode.IsLetter(c) })
	return slices.Contains(parts, "fpm") && !slices.ContainsFunc(parts, isWebServer)
}
