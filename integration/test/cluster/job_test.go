package cluster_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestJobEnds(t *testing.T) {
	n := deploy(t)
	ofShop := func(field string) string {
		return n.kubectl("get", "deployment", "shop", "--output=jsonpath={.spec.template.spec."+field+"}")
	}
	n.create("job-sidecar.yaml", "SIDECAR", ofShop("initContainers"), "VOLUMES", ofShop("volumes"))
	n.create("job-run.yaml")

	for _, job := range []string{"sidecar", "run"} {
		var phase string
		n.await(func() error {
			phase = n.kubectl("get", "pods", "--selector=job-name="+job, "--output=jsonpath={.items[*].status.phase}")
			if phase != "Succeeded" && phase != "Failed" {
				return fmt.Errorf("the pod of the Job %s is %s", job, phase)
			}
			return nil
		})
		log := n.kubectl("logs", "job/"+job, "--all-containers")
		codes := n.kubectl("get", "pods", "--selector=job-name="+job, "--output=jsonpath={..exitCode}")
		if phase != "Succeeded" || strings.Trim(codes, "0 ") != "" || !strings.Contains(log, "served by orders-") {
			t.Fatalf("the Job %s: %s with the exit codes %s:\n%s", job, phase, codes, log)
		}
		n.kubectl("wait", "job/"+job, "--for=condition=Complete", "--timeout="+patience.String())
	}
}
