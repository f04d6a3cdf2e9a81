//go:build linux

package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"outrider/integration/tools/program"
)

func TestASmallFleetIsMeasuredAndKept(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	binary, err := program.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	o := options{rounds: 1, span: time.Second}
	r, err := measure(t.Context(), &fleet{plan: plan{size: 2, gossip: true}, program: binary, dir: dir}, o)
	if err != nil {
		t.Fatal(err)
	}
	if r.checks == 0 || r.killed[0] <= 0 || r.unreachable[0] <= 0 || r.frozen == 0 || r.hungApp == 0 {
		t.Errorf("measured %#v", r)
	}

	file := filepath.Join(dir, "measurements.md")
	if err := os.WriteFile(file, []byte("before\n"+beginMark+"old\n"+endMark+"after\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := keep(file, markdown([]result{r}, o, "some machine")); err != nil {
		t.Fatal(err)
	}
	kept, _ := os.ReadFile(file)
	if text := string(kept); !strings.HasPrefix(text, "before\n"+beginMark+"|  | 2 with gossip |") || !strings.HasSuffix(text, endMark+"after\n") || strings.Contains(text, "old\n") {
		t.Errorf("kept %s", text)
	}
}

func TestStrangeOptionsAreRefused(t *testing.T) {
	t.Parallel()
	for _, arguments := range [][]string{{"-sizes", "1"}, {"-sizes", "3,x"}, {"-rounds", "0"}} {
		if _, err := parse(arguments, io.Discard); err == nil || !strings.Contains(err.Error(), arguments[0]) {
			t.Errorf("%q: %v", arguments, err)
		}
	}
}
