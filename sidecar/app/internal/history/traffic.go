package history

import (
	"cmp"
	"encoding/json"
	"slices"

	"outrider/sidecar/admin"
)

// maxTapped limits the requests in one response of Tap.
const maxTapped = 200

// Tap returns the requests after serial number `after` that match the filter.
func (t *Requests) Tap(after uint64, filter *admin.Filter) admin.TapStatus {
	if after > t.view().last {
		after = 0 // the number comes from a ring that a reload has replaced
	}
	all, last := t.After(after)
	s := admin.TapStatus{Last: last}
	for r := range all {
		switch {
		case !filter.Matches(&r):
		case len(s.Requests) < maxTapped:
			s.Requests = append(s.Requests, r)
		default:
			s.Requests[s.Missed%maxTapped] = r
			s.Missed++
		}
	}
	slices.SortFunc(s.Requests, func(a, b admin.TappedRequest) int { return cmp.Compare(a.Serial, b.Serial) })
	return s
}

func (f *requestRecord) tapped() admin.TappedRequest {
	return admin.TappedRequest{
		Serial: f.Serial, At: f.Start, ID: string(f.ID), Method: string(f.Method), Host: f.Destination, Path: string(f.Path),
		Cluster: f.Cluster, Backend: f.Backend.Name, Status: f.Status, GRPC: json.Number(f.GRPC), End: f.End(),
		Rule: f.Rule, Outcome: f.Outcome, Version: f.Version, Took: Millis(f.Total), Attempts: f.Attempts,
		Override: f.Override, Route: Millis(f.Route), Connect: Millis(f.Connect), FirstByte: Millis(f.FirstByte),
		Reason: reasonFor(&f.Request), FailedDespiteStatus: f.FailedDespiteStatus(), Excused: f.Excused, TCP: f.TCP,
	}
}
