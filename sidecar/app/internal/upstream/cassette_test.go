package upstream

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"outrider/integration/testkit/scripttest"
	"outrider/sidecar/config"
)

func TestCheckStopsReadingACassetteThatExceedsTheMemory(t *testing.T) {
	cluster := config.Cluster{Name: "api"}
	cluster.Cassette.File = filepath.Join(t.TempDir(), "api.har")
	text := `{"log": {"entries": [{"comment": "` + strings.Repeat("x", 2<<20) // reading it to its end would give a syntax error
	if err := os.WriteFile(cluster.Cassette.File, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	scripttest.LimitMemory(t, 12<<20, 4<<20)
	_, err := CheckCassettes(&config.Config{Clusters: []config.Cluster{cluster}})
	if !strings.Contains(fmt.Sprint(err), "api.har is too large for a memory limit of 12 MiB") {
		t.Errorf("got %v", err)
	}
}
