package gossip

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"pgregory.net/rapid"

	testseed "outrider/integration/testkit/seed"
)

func TestLaterFieldsOnlyAppendToTheMetadata(t *testing.T) {
	t.Parallel()
	testseed.Check(t, func(t *rapid.T) {
		text := strings.Repeat("x", rapid.IntRange(0, MaxInfo).Draw(t, "length"))
		plain := metadata{observer: 7, started: time.UnixMilli(8), info: Info{Version: text, Script: text, Config: text, Fronts: text}}
		if rapid.Bool().Draw(t, "has a service") {
			plain.info.Service, plain.revision = serviceGenerator().Draw(t, "service"), 3
		}
		count := rapid.IntRange(0, 300).Draw(t, "count")
		clusters := rapid.SliceOfN(rapid.Uint32(), count, count).Draw(t, "clusters")
		sent := plain
		sent.info.Rollout, sent.info.Clusters = rapid.StringN(0, -1, MaxRollout).Draw(t, "rollout"), NewFingerprints(clusters...)
		if sent.info.Release = rapid.StringN(0, -1, MaxInfo).Draw(t, "release"); sent.info.validate() != nil {
			sent.info.Release = ""
		}

		encoded := encodeMeta(sent)
		if !bytes.HasPrefix(encoded, encodeMeta(plain)) || len(encoded) > memberlist.MetaMaxSize {
			t.Fatalf("%x does not extend %x within the limit", encoded, encodeMeta(plain))
		}
		got, ok := decodeMeta(encoded)
		fitted := got.info.Clusters.Len()
		if sent.info.Clusters = NewFingerprints(clusters[:fitted]...); !ok || got != sent || !slices.Equal(slices.Collect(got.info.Clusters.All()), clusters[:fitted]) {
			t.Fatalf("got %+v, sent %+v", got, sent)
		}
		if fitted < count && len(encoded)+fingerprintSize <= memberlist.MetaMaxSize {
			t.Fatalf("%d of %d fingerprints were sent in %d bytes", fitted, count, len(encoded))
		}
		cut := rapid.IntRange(len(encodeMeta(plain)), len(encoded)).Draw(t, "cut")
		if got, ok := decodeMeta(encoded[:cut]); !ok || got.info.Service != plain.info.Service {
			t.Fatalf("cut after %d bytes: got %+v", cut, got)
		}
	})
}

func TestTheLargestMetadataHasRoomForMinFingerprints(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("x", MaxInfo)
	got, _ := decodeMeta(encodeMeta(metadata{info: Info{
		Version: text, Script: text, Config: text, Fronts: text, Service: Service{Name: text},
		Rollout: strings.Repeat("x", MaxRollout), Clusters: NewFingerprints(make([]uint32, 200)...),
	}}))
	if n := got.info.Clusters.Len(); n != MinFingerprints {
		t.Errorf("%d fingerprints fit, want %d", n, MinFingerprints)
	}
}

func TestAReleaseNeverDisplacesMinFingerprints(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("x", MaxInfo)
	info := Info{
		Version: text, Script: text, Fronts: text[1:], Service: Service{Name: text}, Release: text,
		Rollout: strings.Repeat("x", MaxRollout), Clusters: NewFingerprints(make([]uint32, MinFingerprints)...),
	}
	if got, ok := decodeMeta(encodeMeta(metadata{info: info})); !ok || got.info != info {
		t.Errorf("got %+v, sent %+v", got.info, info)
	}
	if info.Config = "x"; info.validate() == nil {
		t.Error("a further byte is accepted")
	}
}
