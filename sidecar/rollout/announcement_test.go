package rollout

import (
	"strings"
	"testing"

	"outrider/gossip"
)

func TestTheLongestAnnouncementFitsIntoGossip(t *testing.T) {
	t.Parallel()
	hash := hashOf()
	clusters := []string{"a,b", strings.Repeat("x", maxAnnouncedCluster+1), strings.Repeat("y", maxAnnouncedCluster)}
	a := Announcement{
		Files: hash, State: OnProbation, Code: hash, Settled: true, Proven: true, Ready: true, ConfigRefused: true,
		Failure: failureFrom(&ban{Hash: hash, Code: hash, lack: lack{clusters, hash}}, new(Configuration)),
	}
	a.Failure.RolledBack = true
	encoded := a.Encode()
	if got := DecodeAnnouncement(encoded); len(encoded) > gossip.MaxRollout || got != a || got.Failure.Cluster != clusters[2] {
		t.Errorf("%q has %d bytes, and is read as %+v", encoded, len(encoded), got)
	}
}

func TestAnnouncementsOfOtherReleasesAreRead(t *testing.T) {
	t.Parallel()
	for encoded, want := range map[string]Announcement{
		"":               {},
		"9c1f20b,active": {},
		"9c1f20b,rolled back,1111111,9c1f20b,2222222,3333333,api,sbrZ,later": {
			Files: "9c1f20b", State: RolledBack, Code: "1111111", Settled: true, Ready: true,
			Failure: Failure{Version: "9c1f20b", Code: "2222222", Inputs: "3333333", Cluster: "api", RolledBack: true},
		},
	} {
		if got := DecodeAnnouncement(encoded); got != want {
			t.Errorf("%q is read as %+v", encoded, got)
		}
	}
}

func FuzzAnnouncementsSurviveEncoding(f *testing.F) {
	f.Add("9c1f20b,active,1111111,,,,,spr")
	f.Fuzz(func(t *testing.T, encoded string) {
		a := DecodeAnnouncement(encoded)
		if again := DecodeAnnouncement(a.Encode()); again != a {
			t.Errorf("%+v became %+v", a, again)
		}
	})
}
