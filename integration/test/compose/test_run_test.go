//go:build integration

package compose_test

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// The tests of this project wait for the app, at a URL that leads through its sidecar, and exit with RESULT.
const projectWithTests = `services:
  shop: { image: "${SHELL_IMAGE}", dns: [127.0.0.1] }
  tests:
    image: "${SHELL_IMAGE}"
    dns: [127.0.0.1]
    depends_on: [shop]
    command: [sh, -c, "/app -await %s && echo tested $$((6*7)) && exit ${RESULT:-0}"]`

func TestATestRunEndsWithTheExitCodeOfTheTestsInEveryForm(t *testing.T) {
	parallel(t)
	for _, form := range []struct {
		name, url string
		flags     []string
	}{
		{"separate", "http://shop:6187/", []string{"--outbound"}},
		{"one container", "http://shop:8080/", []string{"--", "sh", "-c", "exec /app -serve :$PORT"}},
		{"services", "http://shop:8080/", []string{"--services", "--compose", "tests"}},
	} {
		t.Run(form.name, func(t *testing.T) {
			parallel(t)
			e := newProject(t, bench.pinnedCompose(t), fmt.Sprintf(projectWithTests, form.url))
			e.init(append([]string{"--compose-v2", "--compose", "shop:8080"}, form.flags...)...)
			e.runTests(0, "up --exit-code-from tests")
			e.runTests(3, "up --exit-code-from tests")
		})
	}
}

func TestThePrintedCommandRunsTestsWithAnOlderCompose(t *testing.T) {
	parallel(t)
	e := newProject(t, bench.compose, fmt.Sprintf(projectWithTests, "http://shop:6187/"))
	e.env = append(e.env, "SHOP_SIDECAR_PORT=0")
	printed := e.init("--compose-v1", "--compose", "shop:8080", "--outbound")
	e.runTests(3, regexp.MustCompile(`up --exit-code-from .*`).FindString(printed))
}

// runTests lets the tests of projectWithTests exit with a code, and expects the same from compose.
func (e *example) runTests(want int, command string) {
	e.t.Helper()
	text, err := e.try([]string{fmt.Sprint("RESULT=", want)}, strings.Fields(command)...)
	got := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	}
	if got != want || !strings.Contains(text, "tested 42") {
		e.t.Errorf("%s: %v; want finished tests and the exit code %d:\n%s", command, err, want, text)
	}
}
