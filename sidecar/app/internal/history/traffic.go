package history

import (
	"encoding/json"

	"outrider/sidecar/admin"
)

// maxTapped limits the requests in one response of Tap.
const maxTapped = 200

// Tap returns the requests after serial number `after` that match the filter.
func (t *Requests) Tap(after uint64, filter *admin.Filter) admin.TapStatus {
	if after > t.view().last {
		after = 0 // the number comes from a ring that a reload has replaced
	}
	var s admin.TapStatus
	s.Requests, s.Last = t.After(after, filter)
	if more := len(s.Requests) - maxTapped; more > 0 {
		s.Requests, s.Missed = s.Requests[more:], more
	}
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
