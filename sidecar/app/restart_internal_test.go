package app

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"outrider/integration/testkit/generated"
	"outrider/sidecar/app/internal/appsetup"
	"outrider/sidecar/config"
)

var update = flag.Bool("update", false, "regenerate the keys that need a restart in docs/guides/reload.md")

func TestTheManualListsTheKeysThatNeedARestart(t *testing.T) {
	var table strings.Builder
	table.WriteString("| key | needs a restart |\n|---|---|\n")
	for _, rule := range restartRules(appsetup.New(nil, false), new(config.Config), new(config.Config)) {
		fmt.Fprintf(&table, "| %s | %s |\n", rule.keys, rule.when)
	}
	generated.Block(t, "../../docs/guides/reload.md", "restart", table.String(), *update)
}

func TestAReloadCannotTurnAServiceIntoAClusterWithBackends(t *testing.T) {
	service := &config.Config{Clusters: []config.Cluster{{Name: "orders", Discovered: true}}}
	if err := needsRestart(appsetup.New(nil, false), service, &config.Config{Clusters: []config.Cluster{{Name: "orders"}}}); err == nil {
		t.Error("the replicas would be called in cleartext")
	}
}
