package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestFindingTheAdminListenerDoesNotReadTheClusters(t *testing.T) {
	var text strings.Builder
	text.WriteString("default_cluster: c0\nclusters:\n")
	for i := range 50 {
		fmt.Fprintf(&text, "  c%d: { backends: [\"127.0.0.1:80\"] }\n", i)
	}
	src := Source{Env: []string{"OUTRIDER_CONFIG=" + text.String()}, Hostname: "host"}
	finding, loading := testing.AllocsPerRun(1, func() { FindAdmin(src) }), testing.AllocsPerRun(1, func() { _, _ = Load(src) })
	if finding > loading/2 {
		t.Errorf("%v allocations to find the listener, and %v to load everything", finding, loading)
	}
}
