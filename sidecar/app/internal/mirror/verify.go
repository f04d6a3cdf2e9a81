package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"outrider/sidecar/admin"
)

// maxWait is longer than the minute that the proxy gives a copy, and shorter than the admin API lets a request take.
const maxWait = 90 * time.Second

// Verify waits for the copies that are under way, and returns the results since the last Reset. It also returns
// why they do not prove that the mirrors respond alike; nil if they do.
func Verify(ctx context.Context, mirrors []*Mirror, reader admin.Reader) (results []admin.MirrorStatus, reasons []string) {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	pending := make([][]chan struct{}, len(mirrors))
	for i, m := range mirrors {
		pending[i] = m.pending()
	}
	var proof uint64
	for i, m := range mirrors {
		unfinished := await(ctx, pending[i])
		s, used, checks := m.periodStatus(reader)
		if used {
			results, proof = append(results, s), proof+s.Same-checks
		}
		if faults := faultsOf(&s, unfinished); faults != "" {
			reasons = append(reasons, "mirror "+s.Cluster+": "+faults)
		}
	}
	if proof == 0 && reasons == nil {
		reasons = []string{"no response was compared with a mirror's; let the script return `mirror`, and send requests " +
			"that it mirrors (health checks do not count)"}
	}
	return results, reasons
}

func (m *Mirror) pending() []chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.period.pending))
}

// await returns how many of the channels are still open when ctx is done.
func await(ctx context.Context, pending []chan struct{}) (open uint64) {
	for _, done := range pending {
		select {
		case <-done:
		case <-ctx.Done():
		}
		select {
		case <-done:
		default:
			open++
		}
	}
	return open
}

func (m *Mirror) periodStatus(reader admin.Reader) (s admin.MirrorStatus, used bool, checks uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s, used = m.status(&m.period.statuses, reader)
	return s, used, m.period.checks
}

// faultsOf counts the requests that speak against a mirror; "" if there are none.
func faultsOf(s *admin.MirrorStatus, unfinished uint64) string {
	var all []string
	add := func(n uint64, what string) {
		if n > 0 {
			all = append(all, fmt.Sprintf("%d %s", n, what))
		}
	}
	add(s.Different, "with another status")
	add(s.Bodies.Different, "with another body (if a field may differ, name it in mirror.ignore)")
	add(s.Failed, "without a response")
	add(s.Bodies.NotCompared, "with a body that was not compared")
	add(s.Dropped, "not sent, because the mirror was slow or memory was short (send fewer requests at a time)")
	add(s.Skipped, "not sent, because the request asked for an upgrade or had a body above script.body, or no other backend was left")
	add(s.Unanswered, "not sent, because the request itself got no response")
	add(unfinished, fmt.Sprintf("still under way after %v", maxWait))
	return strings.Join(all, "; ")
}
