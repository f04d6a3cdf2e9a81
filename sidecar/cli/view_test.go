package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/admin"
)

func TestWatchShowsEachFrameOrItsError(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	pictures := 0
	var screen strings.Builder
	err := watching{interval: 100 * time.Millisecond}.run(ctx, &screen, func(_ context.Context, out io.Writer) error {
		if pictures++; pictures == 3 {
			stop()
		}
		if pictures == 2 {
			return errors.New("nothing listens there")
		}
		_, err := fmt.Fprintf(out, "picture %d\n", pictures)
		return err
	})
	if shown := screen.String(); err != nil || !strings.Contains(shown, "picture 1\n") || !strings.Contains(shown, "nothing listens there\n") {
		t.Errorf("%v after %q", err, shown)
	}
}

func TestColumnsAreAlignedWhateverTheirColours(t *testing.T) {
	s := admin.HealthStatus{Self: "web-1", Peers: []string{"web-2", "web-3"}, Silence: "most peers are gone at once", Backends: []admin.BackendHealth{
		{Cluster: "one", Name: "app-a:8080", State: "suspect", Shared: true, Own: admin.OwnEvidence{Well: true}, Why: "so",
			Claims: []admin.ClaimStatus{{Peer: "web-2", State: "down"}}},
		{Cluster: "two", Name: "localhost:1", State: "down", Why: "thus"},
	}}
	var plain, coloured strings.Builder
	if err := errors.Join(printHealth(&plain, s, palette{}), printHealth(&coloured, s, palette{on: true})); err != nil {
		t.Fatal(err)
	}
	want := `CLUSTER  BACKEND      VERDICT  web-1  web-2  web-3  WHY
one      app-a:8080   suspect  up     down   .      so
two      localhost:1  down     down   -      -      thus
web-1 is not sharing health with its peers: most peers are gone at once
`
	if plain.String() != want {
		t.Errorf("got\n%swant\n%s", plain.String(), want)
	}
	bare := strings.NewReplacer("\x1b[31m", "", "\x1b[32m", "", "\x1b[33m", "", "\x1b[0m", "").Replace(coloured.String())
	if bare != want || !strings.Contains(coloured.String(), "\x1b[33msuspect  \x1b[0m") {
		t.Errorf("in colours: %q", coloured.String())
	}
}

func TestBackendsThatShareANameAreToldApartByTheirAddress(t *testing.T) {
	var status, matrix strings.Builder
	err := errors.Join(
		printStatus(&status, admin.Status{Clusters: []admin.ClusterStatus{{Name: "two", Backends: []admin.BackendStatus{
			{Name: "app-c:80", Address: "10.0.0.3:80"}, {Name: "app-d:80", Address: "10.0.0.4:80"}, {Name: "app-d:80", Address: "10.0.0.5:80"},
		}}}}, palette{}),
		printHealth(&matrix, admin.HealthStatus{Backends: []admin.BackendHealth{
			{Cluster: "two", Name: "app-c:80", Address: "10.0.0.3:80"},
			{Cluster: "two", Name: "app-d:80", Address: "10.0.0.4:80"}, {Cluster: "two", Name: "app-d:80", Address: "10.0.0.5:80"},
			{Cluster: "three", Name: "app-d:80", Address: "10.0.0.4:80"},
		}}, palette{}))
	if err != nil {
		t.Fatal(err)
	}
	for _, shown := range []string{status.String(), matrix.String()} {
		if strings.Contains(shown, "10.0.0.3") || strings.Count(shown, "app-d:80 (10.0.0.4:80)") != 1 || strings.Count(shown, "app-d:80 (10.0.0.5:80)") != 1 {
			t.Errorf("shown are\n%s", shown)
		}
	}
}

func TestUnansweredPingsAreNotBlamedOnThisSidecarAlone(t *testing.T) {
	for want, s := range map[string]admin.PeersStatus{
		"a peer is down or announces a wrong address": {Score: 2},
		"correct gossip.advertise":                    {Score: 2, Unreached: true},
	} {
		var out strings.Builder
		if err := printNetworkProblems(&out, s); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%+v is shown as %q, want %q: %v", s, out.String(), want, err)
		}
	}
}

func TestTheBackendOfAnAppThatIsNotRunningIsNotShownAsUp(t *testing.T) {
	for state, wantUp := range map[string]bool{"starting": false, "asleep": false, "failed": false, "running": true} {
		app := &admin.AppStatus{State: state}
		status := admin.Status{App: app, Clusters: []admin.ClusterStatus{{Name: "app", Backends: []admin.BackendStatus{{Name: "localhost:3000", State: "up"}}}}}
		health := admin.HealthStatus{App: app, Backends: []admin.BackendHealth{{Cluster: "app", Name: "localhost:3000", State: "up", Own: admin.OwnEvidence{Well: true}}}}
		var out strings.Builder
		if err := errors.Join(printStatus(&out, status, palette{}), printHealth(&out, health, palette{})); err != nil {
			t.Fatal(err)
		}
		if _, tables, _ := strings.Cut(out.String(), "CLUSTER"); strings.Contains(tables, " up") != wantUp {
			t.Errorf("an app that is %s is shown as\n%s", state, &out)
		}
	}
}

func TestStatusShowsADrainAndAClusterWithoutAnAddress(t *testing.T) {
	var out strings.Builder
	status := admin.Status{Draining: true, Clusters: []admin.ClusterStatus{
		{Name: "orders", Reason: "lookup orders-pods: no such host"},
		{Name: "stripe", Cassette: "stripe.har (play)"},
	}}
	if err := printStatus(&out, status, palette{}); err != nil {
		t.Fatal(err)
	}
	words := strings.Join(strings.Fields(out.String()), " ")
	if !strings.Contains(words, "draining: ") || !strings.HasSuffix(words, "REASON orders no address down lookup orders-pods: no such host stripe cassette stripe.har (play)") {
		t.Errorf("status prints:\n%s", &out)
	}
}

func TestStatusTellsFailedAttemptsFromClientErrors(t *testing.T) {
	failed, served := &admin.RecentStatus{Requests: 1, Failed: 1}, &admin.RecentStatus{Requests: 1}
	with := func(recent *admin.RecentStatus, b admin.BackendStatus) admin.Status {
		return admin.Status{Clusters: []admin.ClusterStatus{{Name: "one", Recent: recent, Backends: []admin.BackendStatus{b}}}}
	}
	for name, row := range map[string]struct {
		status admin.Status
		want   string
	}{
		"all backends are down": {with(failed, admin.BackendStatus{}), "cluster one 1 0 1 "},
		"the script has failed": {admin.Status{Unrouted: failed}, "no cluster 1 - 1 "},
		"a retry has succeeded": {with(served, admin.BackendStatus{Recent: failed}), "FAILED ATTEMPTS FAILED REQUESTS P50 P99 cluster one 1 1 0 "},
		"the row of a backend":  {with(failed, admin.BackendStatus{Name: "a:80", Recent: failed}), "a:80 1 1 - "},
		"the totals":            {with(nil, admin.BackendStatus{Requests: 9, FailedAttempts: 3, Retried: 2}), "FAILED ATTEMPTS RETRIED REASON one 9 3 2"},
	} {
		var out strings.Builder
		if err := printStatus(&out, row.status, palette{}); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), row.want) {
			t.Errorf("%s: status lacks %q:\n%s", name, row.want, &out)
		}
	}
}
