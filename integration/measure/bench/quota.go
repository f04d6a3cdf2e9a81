package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

const (
	cgroups = "/sys/fs/cgroup"

	// quotaPeriod is the default of the kernel, Docker and Kubernetes, in microseconds.
	quotaPeriod = 100_000
)

var errNoQuota = errors.New("cannot set a CPU quota, which needs root and the cgroup controller cpu")

// newQuota creates a cgroup below root whose processes may use this share of a core, as in a container
// with a CPU limit. It returns the cgroup's folder, which the caller removes after they have ended.
func newQuota(root string, share float64) (string, error) {
	file, limit := "cpu.max", strconv.Itoa(int(share*quotaPeriod))
	if _, err := os.Stat(filepath.Join(root, "cgroup.controllers")); err != nil { // cgroup v1
		root, file = filepath.Join(root, "cpu"), "cpu.cfs_quota_us"
	}
	group, err := os.MkdirTemp(root, "outrider-bench-")
	if err != nil {
		return "", fmt.Errorf("%w: %w", errNoQuota, err)
	}
	if err := os.WriteFile(filepath.Join(group, file), []byte(limit), 0o644); err != nil {
		return "", fmt.Errorf("%w: %w", errNoQuota, errors.Join(err, os.Remove(group)))
	}
	return group, nil
}

// inCgroup returns a command that joins a cgroup before it runs: the Go runtime looks for its cgroup only once.
func inCgroup(group string, command []string) []string {
	return append([]string{"sh", "-c", `echo $$ > "$0/cgroup.procs" && exec "$@"`, group}, command...)
}
