package cli

import (
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

func TestDifferencesOfAMirrorShowGRPCStatusesWhereThereAreAny(t *testing.T) {
	for want, d := range map[string]admin.MirrorDifference{
		"200 -> 500":        {Status: 200, Mirrored: 500},
		"OK -> INTERNAL":    {Status: 200, Mirrored: 200, GRPC: "OK", MirroredGRPC: "INTERNAL"},
		"OK -> 404":         {Status: 200, Mirrored: 404, GRPC: "OK"},
		"OK -> no response": {Status: 200, GRPC: "OK"},
	} {
		var out strings.Builder
		printMirrors(&out, []admin.MirrorStatus{{Differences: []admin.MirrorDifference{d}}})
		if !strings.Contains(out.String(), "\n  "+want+"  ") {
			t.Errorf("got %q, want %s", out.String(), want)
		}
	}
}
