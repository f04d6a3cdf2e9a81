//go:build integration

package compose_test

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Compose builds an image for each service that has `build`, and looks in a registry for one that
// none of the services that it starts has built yet.
func TestOneServiceBuildsEachImageAndItsUsersDependOnIt(t *testing.T) {
	for _, file := range []string{"docker-compose.yml", "integration/examples/compose.yaml", "integration/examples/services/compose.yaml", "integration/examples/php/compose.yaml"} {
		var project struct{ Services declaredServices }
		if err := yaml.Unmarshal([]byte(readSource(t, file)), &project); err != nil || len(project.Services) == 0 {
			t.Fatalf("%s has %d services: %v", file, len(project.Services), err)
		}
		for builder, built := range project.Services {
			if built.Build == nil || built.Image == "" { // without a name, the image is that service's own
				continue
			}
			for name, user := range project.Services {
				switch {
				case name == builder || user.Image != built.Image:
				case user.Build != nil:
					t.Errorf("%s: %s and %s build the same image", file, builder, name)
				case user.PullPolicy != "never" || !project.Services.dependsOn(name, builder):
					t.Errorf("%s: %s must depend on %s, and have pull_policy: never", file, name, builder)
				}
			}
		}
	}
}

// declaredServices holds the services of a compose file by name.
type declaredServices map[string]struct {
	Image      string
	Build      any
	PullPolicy string `yaml:"pull_policy"`
	DependsOn  any    `yaml:"depends_on"`
}

// dependsOn reports whether a service waits for another, directly or not.
func (d declaredServices) dependsOn(service, other string) bool {
	conditions, _ := d[service].DependsOn.(map[string]any)
	for name := range conditions {
		if name == other || d.dependsOn(name, other) {
			return true
		}
	}
	return false
}

func TestCommandsInTheHeadOfTheComposeFileWorkFromNoImages(t *testing.T) {
	parallel(t)
	commands := regexp.MustCompile(`(?m)^#   (\w[^#\n]*)`).FindAllStringSubmatch(readSource(t, "docker-compose.yml"), -1)
	if len(commands) == 0 || !strings.Contains(readSource(t, "README.md"), strings.TrimSpace(commands[0][1])) {
		t.Fatalf("the first of these commands is not the README's: %q", commands)
	}
	for name, tool := range map[string][]string{"installed": bench.compose, "pinned": bench.pinnedCompose(t)} {
		t.Run(name, func(t *testing.T) {
			parallel(t)
			s := newShop(t)
			// No image has these names, but the layers are in the build cache.
			s.tool, s.env = tool, []string{"OUTRIDER_IMAGE=" + s.project + ":outrider", "APP_IMAGE=" + s.project + ":app"}
			if !runs("docker", "buildx", "version") { // then it is the classic builder that has them
				s.env = append(s.env, "DOCKER_BUILDKIT=0")
			}
			for _, command := range commands {
				s.runAsPrinted(strings.Fields(command[1]))
			}
			before := s.containers()
			s.compose("up", "--build", "--detach")
			if after := s.containers(); !maps.Equal(before, after) {
				t.Errorf("a second run has replaced containers:\n%v\n%v", before, after)
			}
		})
	}
}

// runAsPrinted runs a command of the compose file's head, but without a terminal.
func (s *shop) runAsPrinted(words []string) {
	s.t.Helper()
	switch {
	case words[0] == "curl":
		s.curl(words[1:len(words)-1], words[len(words)-1])
	case words[2] == "up":
		s.compose(append(words[2:], "--detach")...)
	case words[2] == "exec":
		s.compose(slices.Insert(words[2:], 1, "-T")...)
	default:
		s.compose(words[2:]...)
	}
}

// curl expects an app's response from a URL of the compose file's head, at the port that this project has instead.
func (s *shop) curl(flags []string, url string) {
	s.t.Helper()
	host, path, _ := strings.Cut(url, "/")
	service := map[string]string{"localhost:6188": "pair-a", "localhost:6488": "single"}[host]
	response, err := try("curl", slices.Concat(flags, []string{"--include", s.url(service, requests, "/"+path)})...)
	if err != nil || !strings.Contains(response, "\nApp: ") {
		s.t.Errorf("no app answers %s: %v\n%s", url, err, response)
	}
}

// containers returns the names of the project's containers by their ids.
func (s *shop) containers() map[string]string {
	s.t.Helper()
	list, err := try("docker", "ps", "--all", "--format", "{{.ID}} {{.Names}}", "--filter", "label=com.docker.compose.project="+s.project)
	if err != nil {
		s.t.Fatal(err)
	}
	names := map[string]string{}
	for line := range strings.Lines(list) {
		id, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		names[id] = name
	}
	return names
}

// readSource returns a file of the repository.
func readSource(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(bench.top, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
