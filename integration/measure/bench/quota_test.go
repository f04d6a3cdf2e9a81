//go:build integration

package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestQuotaIsWrittenForBothVersionsOfCgroups(t *testing.T) {
	for mark, file := range map[string]string{"cpu": "cpu.cfs_quota_us", "cgroup.controllers": "cpu.max"} {
		root := t.TempDir()
		if err := os.Mkdir(filepath.Join(root, mark), 0o755); err != nil {
			t.Fatal(err)
		}
		group, err := newQuota(root, 0.5)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(group, file)); string(got) != "50000" {
			t.Errorf("%s has %q, %v", file, got, err)
		}
	}
	if _, err := newQuota(t.TempDir(), 0.5); !errors.Is(err, errNoQuota) {
		t.Errorf("without cgroups: %v", err)
	}
}
