package e2e_test

import (
	"fmt"
	"os/exec"
	"regexp"
	"testing"

	"outrider/integration/testkit/program"
)

func TestAStartCollectsNoGarbageBeforeItsFirstResponse(t *testing.T) {
	t.Parallel()
	s := newSidecar(t)
	s.write("route.js", "function route(req) { return { cluster: new URL(req.url).pathname.slice(1) }; }")
	s.write("outrider.yaml", fmt.Sprintf("listen: %q\nstatus: { listen: '' }\nadmin: { listen: '' }\nscript: { file: route.js }\nclusters: { one: { backends: [%q] } }",
		s.address, newBackend(t, "one").address))
	command := exec.Command(outrider.Path(t), "run")
	command.Dir, command.Env, command.Stderr = s.folder, append(s.environment(), "GODEBUG=gctrace=1"), &s.log
	program.Serve(t, command)
	s.awaitLog("serving requests")
	s.expect("/one", "200 one /one")
	if line := regexp.MustCompile(`(?m)^gc 1 .* P$`).FindString(s.log.String()); line != "" { // a forced one has a suffix
		t.Errorf("the collector has run: %s", line)
	}
}
