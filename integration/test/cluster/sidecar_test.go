package cluster_test

import (
	"fmt"
	"strings"
	"time"
)

// status is the part of outrider status --json that the tests read.
type status struct {
	Clusters []struct {
		Name   string
		Usable int
	}
	Script struct{ Version string }
	Config struct {
		LoadedAt        time.Time `json:"loaded_at"`
		LastReloadError string    `json:"last_reload_error"`
	}
}

// inSidecar returns the arguments with which kubectl runs outrider in the sidecar of a pod.
func inSidecar(pod string, args ...string) []string {
	return append([]string{"exec", pod, "--container=outrider", "--", "/outrider"}, args...)
}

// statuses returns the status of every sidecar, by pod.
func (n *namespace) statuses() map[string]status {
	n.t.Helper()
	all := map[string]status{}
	n.awaitStatus(sidecars, "any status", func(pod string, s status) bool {
		all[pod] = s
		return true
	})
	return all
}

// awaitStatus waits until the status of each selected sidecar meets a condition.
func (n *namespace) awaitStatus(selector, want string, holds func(pod string, s status) bool) {
	n.t.Helper()
	for _, pod := range n.pods(selector) {
		n.await(func() error {
			var s status
			if err := n.decode(&s, inSidecar(pod, "status", "--json")...); err != nil {
				return err
			}
			if !holds(pod, s) {
				return fmt.Errorf("%s: want %s, got %+v", pod, want, s)
			}
			return nil
		})
	}
}

// awaitUsable waits until each sidecar of shop can use that many backends of a cluster.
func (n *namespace) awaitUsable(cluster string, backends int) {
	n.t.Helper()
	n.awaitStatus(app("shop"), fmt.Sprintf("%d usable backends of %s", backends, cluster), func(_ string, s status) bool {
		for _, c := range s.Clusters {
			if c.Name == cluster {
				return c.Usable == backends
			}
		}
		return false
	})
}

// awaitMesh waits until each sidecar has all others as its peers.
func (n *namespace) awaitMesh() {
	n.t.Helper()
	pods := n.pods(sidecars)
	for _, pod := range pods {
		n.await(func() error {
			var mesh struct{ Peers []struct{ Name string } }
			if err := n.decode(&mesh, inSidecar(pod, "peers", "--json")...); err != nil {
				return err
			}
			if len(mesh.Peers) != len(pods)-1 {
				return fmt.Errorf("%s has the peers %v, want the others of %v", pod, mesh.Peers, pods)
			}
			return nil
		})
	}
}

func (n *namespace) sidecarLog(pod string) string {
	n.t.Helper()
	return n.kubectl("logs", pod, "--container=outrider")
}

// awaitLog waits until the log of a pod's sidecar contains text.
func (n *namespace) awaitLog(pod, text string) {
	n.t.Helper()
	n.await(func() error {
		log, err := n.try("logs", pod, "--container=outrider")
		if err == nil && !strings.Contains(log, text) {
			return fmt.Errorf("the log of %s lacks %q:\n%s", pod, text, log)
		}
		return err
	})
}
