package cli

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
)

func TestTheKernelKillsACommandBeforeASidecar(t *testing.T) {
	t.Parallel()
	admin, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	status := exec.Command("outrider", "status", "--admin", admin.Addr().String())
	if err := status.Start(); err != nil {
		t.Fatal(err)
	}
	defer status.Wait()
	defer status.Process.Kill()
	asking, err := admin.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer asking.Close()
	if score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", status.Process.Pid)); string(score) != "1000\n" {
		t.Errorf("oom_score_adj is %q (%v)", score, err)
	}
}
