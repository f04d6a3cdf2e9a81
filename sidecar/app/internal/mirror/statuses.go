package mirror

import (
	"cmp"
	"slices"

	"outrider/sidecar/admin"
	"outrider/sidecar/proxy"
)

const (
	maxGroups  = 50  // in each list of differences
	maxSamples = 3   // of a group
	maxShown   = 100 // bytes of a path or a value
)

// statuses counts copies by their result, and groups them by the pairs of statuses that differ.
type statuses admin.MirrorStatus

func (s *statuses) add(c *proxy.Copied) {
	switch c.Result {
	case proxy.SameStatus:
		s.Same++
	case proxy.DifferentStatus:
		s.Different++
		s.addDifference(c)
	case proxy.NoMirror:
		s.Failed++
		s.addDifference(c)
	case proxy.CopyDropped:
		s.Dropped++
	case proxy.NotCopied:
		s.Skipped++
	case proxy.Unanswered:
		s.Unanswered++
	}
}

func (s *statuses) addDifference(c *proxy.Copied) {
	i := slices.IndexFunc(s.Differences, func(d admin.MirrorDifference) bool {
		return d.Status == c.Status && d.Mirrored == c.Mirrored && d.GRPC == c.GRPC && d.MirroredGRPC == c.MirroredGRPC
	})
	if i < 0 && len(s.Differences) == maxGroups {
		return
	}
	if i < 0 {
		i = len(s.Differences)
		s.Differences = append(s.Differences, admin.MirrorDifference{Status: c.Status, Mirrored: c.Mirrored, GRPC: c.GRPC, MirroredGRPC: c.MirroredGRPC})
	}
	d := &s.Differences[i]
	d.Requests, d.Samples = d.Requests+1, addSample(d.Samples, c)
}

func addSample(samples []string, c *proxy.Copied) []string {
	if len(samples) == maxSamples {
		return samples
	}
	return append(samples, c.Method+" "+c.Path[:min(len(c.Path), maxShown)]+" ("+c.ID+")")
}

// status returns a copy, with the most frequent differences first.
func (s *statuses) status(log *Log) admin.MirrorStatus {
	shown := admin.MirrorStatus(*s)
	shown.Differences = []admin.MirrorDifference{}
	for _, d := range s.Differences {
		d.Samples = log.maskAll(d.Samples)
		shown.Differences = append(shown.Differences, d)
	}
	slices.SortStableFunc(shown.Differences, func(a, b admin.MirrorDifference) int { return cmp.Compare(b.Requests, a.Requests) })
	return shown
}
