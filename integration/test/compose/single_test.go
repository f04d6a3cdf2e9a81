//go:build integration

package compose_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// single is an image like that of a user: the program of the sidecar beside an app.
const single = `FROM %s
COPY --from=%s /outrider /outrider
ENTRYPOINT ["/outrider", "run", "--", "/app"]
`

// singleImage builds such an image, once.
func singleImage(t *testing.T) string {
	t.Helper()
	bench.building.Lock()
	defer bench.building.Unlock()
	image := fmt.Sprintf("%s%d:single", marked, os.Getpid())
	if runs("docker", "image", "inspect", image) {
		return image
	}
	folder := t.TempDir()
	place(t, folder, "Dockerfile", fmt.Sprintf(single, bench.app, bench.outrider))
	if _, err := try("docker", "build", "--quiet", "--tag", image, folder); err != nil {
		t.Fatal(err)
	}
	return image
}

// runSingle starts a container of that image, and removes it at the end of the test.
func runSingle(t *testing.T, arguments ...string) (id string) {
	t.Helper()
	options := []string{"run", "--detach", "--publish", "127.0.0.1:0:6188", "--env", "OUTRIDER_APP=:8080", "--env", "TMPDIR=/dev/shm"}
	for i, word := range arguments {
		if word == "--" {
			options, arguments = append(options, arguments[:i]...), arguments[i+1:]
			break
		}
	}
	text, err := try("docker", append(append(options, singleImage(t)), arguments...)...)
	if err != nil {
		t.Fatal(err)
	}
	id = strings.TrimSpace(text)
	t.Cleanup(func() { _, _ = try("docker", "rm", "--force", id) })
	return id
}

func TestAppAndSidecarShareOneContainer(t *testing.T) {
	parallel(t)
	id := runSingle(t, "--env", "OUTRIDER_APP__IDLE=1s", "--", "-name", "single")
	published, err := try("docker", "port", id, "6188/tcp")
	if err != nil {
		t.Fatal(err)
	}
	url := "http://" + strings.TrimSpace(strings.SplitN(published, "\n", 2)[0]) + "/"
	status := func() string {
		text, _ := try("docker", "exec", id, "/outrider", "status")
		return text
	}
	eventually(t, "the sidecar runs, and the app sleeps", func() bool { return strings.Contains(status(), "app asleep") })
	for range 2 {
		if a := ask(url); !a.fine() || a.app != "single" {
			t.Fatalf("the app does not wake up: %+v", a)
		}
		eventually(t, "the app sleeps again", func() bool { return strings.Contains(status(), "app asleep") })
	}
	if text, err := try("docker", "stop", id); err != nil {
		t.Errorf("%v %s", err, text)
	}
	if code := inspectInt(t, id, "{{.State.ExitCode}}"); code != 0 {
		t.Errorf("after docker stop the exit code is %d", code)
	}
}

func TestSidecarInItsAppsContainerTakesAShareOfTheMemoryLimit(t *testing.T) {
	parallel(t)
	id := runSingle(t, "--memory", "256m", "--")
	eventually(t, "a goal of 85 % of 32 MiB in the log", func() bool {
		log, _ := exec.Command("docker", "logs", id).CombinedOutput()
		return strings.Contains(string(log), `"goal":28521240`)
	})
}

// A test runner or a job ends its container, with its own exit code.
func TestTheContainerEndsWithTheExitCodeOfTheApp(t *testing.T) {
	parallel(t)
	id := runSingle(t, "--", "-no-such-flag")
	code, err := try("docker", "wait", id)
	if err != nil || strings.TrimSpace(code) != "2" {
		t.Errorf("exit code %s %v", code, err)
	}
}
