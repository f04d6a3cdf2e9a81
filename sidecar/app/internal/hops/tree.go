package hops

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"outrider/sidecar/admin"
	"outrider/sidecar/app/internal/history"
	"outrider/sidecar/app/internal/upstream"
)

// maxHops limits the hops of a trail.
const maxHops = 500

// A hop is a request in the tree of causes.
type hop struct {
	*Request
	at       *witness
	parent   *hop
	children []*hop // in the order of their start
}

// trailOf arranges the reported requests by cause.
func trailOf(all []*witness) (trail admin.Trail) {
	var hops []*hop
	for _, w := range all {
		for i := range w.Requests {
			hops = append(hops, &hop{Request: &w.Requests[i], at: w})
		}
		trail.HopsOmitted += w.Omitted
		if w.err != nil {
			trail.Unanswered = append(trail.Unanswered, admin.UnansweredPeer{Service: w.Service, Replica: w.Name, Address: w.Address, Reason: w.err.Error()})
		}
	}
	if len(hops) > maxHops {
		slices.SortStableFunc(hops, func(a, b *hop) int { return cmp.Or(trueFirst(a.Failed, b.Failed), cmp.Compare(a.age(), b.age())) })
		trail.HopsOmitted += len(hops) - maxHops
		hops = hops[:maxHops]
	}
	hops = arrange(hops)
	deepest := deepestFailure(hops)
	for _, h := range hops {
		trail.Hops = append(trail.Hops, admin.Hop{
			Depth: h.depth(), Service: h.at.Service, Replica: h.at.Name, ID: h.ID, Trace: h.Trace, Peer: h.Peer, Cluster: h.Cluster, Rule: h.Rule,
			Status: h.Status, GRPC: h.GRPC, End: h.End, Error: h.Error, Retries: h.Retries, Took: history.Millis(h.Took),
			Waiting: h.Waiting, Failed: h.Failed, Deepest: h == deepest, Gap: h.gap(all),
		})
	}
	return trail
}

// age returns the time from the start of the request to the report. Ages of different sidecars
// differ by the time between their reports, so they decide only what nothing else does.
func (h *hop) age() time.Duration { return h.at.Now - h.Began }

// arrange links each hop to its cause, and returns them in preorder.
func arrange(hops []*hop) (ordered []*hop) {
	slices.SortStableFunc(hops, func(a, b *hop) int { return cmp.Compare(b.age(), a.age()) })
	for _, findCause := range []func(*hop, []*hop) *hop{(*hop).call, (*hop).localCause, (*hop).remoteCause} {
		for _, h := range hops {
			if h.parent != nil {
				continue
			}
			possible := slices.DeleteFunc(slices.Clone(hops), func(other *hop) bool { return !h.isRelated(other.Request) || other.descendsFrom(h) })
			if h.parent = findCause(h, possible); h.parent != nil {
				h.parent.children = append(h.parent.children, h)
			}
		}
	}
	var visit func(*hop)
	visit = func(h *hop) {
		ordered = append(ordered, h)
		slices.SortStableFunc(h.children, func(a, b *hop) int {
			return cmp.Or(cmp.Compare(slices.Index(h.Tried, a.at.Address), slices.Index(h.Tried, b.at.Address)), cmp.Compare(b.age(), a.age()))
		})
		for _, child := range h.children {
			visit(child)
		}
	}
	for _, h := range hops {
		if h.parent == nil {
			visit(h)
		}
	}
	return ordered
}

// call returns the hop at which the calling service sent h to this replica; nil if there is none.
// Several calls with one id are told apart by status and duration, and then by their order.
func (h *hop) call(possible []*hop) *hop {
	return best(possible,
		func(c *hop) bool { return c.at.Service == h.Peer && slices.Contains(c.Tried, h.at.Address) },
		func(a, b *hop) int {
			return cmp.Or(
				trueFirst(a.ID == h.ID, b.ID == h.ID),
				trueFirst(!a.arrivedAt(h.at), !b.arrivedAt(h.at)),
				trueFirst(a.Status == h.Status, b.Status == h.Status),
				trueFirst(a.Took >= h.Took, b.Took >= h.Took),
			)
		})
}

// localCause returns the request for which the app made the call h; nil if there is none. On a
// listener that others may use too, only a request in progress counts.
func (h *hop) localCause(possible []*hop) *hop {
	return best(possible,
		func(r *hop) bool {
			return h.Peer == "" && r.at == h.at && r.Cluster == upstream.AppCluster && (h.FromApp || r.Listener != h.Listener && r.distance(h.Began) == 0)
		},
		func(a, b *hop) int {
			end := h.Began + h.Took
			return cmp.Or(cmp.Compare(a.distance(h.Began), b.distance(h.Began)), cmp.Compare(a.distance(end), b.distance(end)), cmp.Compare(len(a.children), len(b.children)))
		})
}

// remoteCause returns a request to the calling service, for a call that has no hop of its own:
// ctx.ask, a mirror's copy, or one that is overwritten.
func (h *hop) remoteCause(possible []*hop) *hop {
	return best(possible,
		func(r *hop) bool { return r.at.Service == h.Peer && !r.FromApp },
		func(a, b *hop) int {
			return cmp.Compare(a.distance(a.at.Now-h.age()), b.distance(b.at.Now-h.age()))
		})
}

// best returns the first of the fitting hops in an order; nil if none fits.
func best(hops []*hop, fits func(*hop) bool, compare func(a, b *hop) int) (found *hop) {
	for _, h := range hops {
		if fits(h) && (found == nil || compare(h, found) < 0) {
			found = h
		}
	}
	return found
}

// descendsFrom reports whether h is the other hop, or was caused by it.
func (h *hop) descendsFrom(other *hop) bool {
	for ; h != nil; h = h.parent {
		if h == other {
			return true
		}
	}
	return false
}

func (h *hop) arrivedAt(w *witness) bool {
	return slices.ContainsFunc(h.children, func(child *hop) bool { return child.at == w })
}

func (h *hop) depth() (n int) {
	for ; h.parent != nil; h = h.parent {
		n++
	}
	return n
}

func (h *hop) isCanceled() bool { return strings.HasPrefix(h.End, "client/") }

// reachedClient reports whether h and all hops above it are errors.
func (h *hop) reachedClient() bool { return h == nil || h.isError() && h.parent.reachedClient() }

// deepestFailure returns nil if no hop has failed. An error that reached the client precedes one that
// a caller has handled. A 4xx counts only if it reached the client, and no 5xx beside it explains that.
// The same holds for a canceled request: its caller may have given up because another call failed.
func deepestFailure(hops []*hop) *hop {
	deeper := func(a, b *hop) int {
		return cmp.Or(trueFirst(a.reachedClient(), b.reachedClient()), cmp.Compare(b.depth(), a.depth()))
	}
	failure := best(hops, func(h *hop) bool { return h.Failed && !h.isCanceled() && h.reachedClient() }, deeper)
	if failure == nil {
		return best(hops, func(h *hop) bool { return h.Failed || h.reachedClient() }, deeper)
	}
	return best(hops, func(h *hop) bool { return h.descendsFrom(failure) && h.reachedClient() }, deeper)
}

// isExplainedByCalls reports whether the app has passed the id on, and the calls with that id account
// for the result. Calls with another id then belong to other requests, or to work in the background.
func (h *hop) isExplainedByCalls() bool {
	return slices.ContainsFunc(h.children, func(call *hop) bool { return call.at == h.at && (call.isError() || !h.isError()) })
}

// gap returns why hops below h are missing; "" if none seems to be.
func (h *hop) gap(all []*witness) string {
	if h.Unlinked != nil && !h.isExplainedByCalls() {
		return h.Unlinked.String()
	}
	if !h.Sent || len(h.Tried) == 0 {
		return ""
	}
	address := h.Tried[len(h.Tried)-1]
	i := slices.IndexFunc(all, func(w *witness) bool { return w.Address == address })
	if i < 0 {
		return fmt.Sprintf("the replica of %s at %s has left, and its record with it", h.Cluster, address)
	}
	switch w := all[i]; {
	case h.arrivedAt(w):
		return ""
	case w.err != nil:
		return fmt.Sprintf("it called %s, which did not answer", w.Name)
	case w.Off:
		return fmt.Sprintf("it called %s, which records nothing (script.record is 0)", w.Name)
	case w.Now < h.age()-h.Took:
		return fmt.Sprintf("it called %s, which has restarted since", w.Name)
	case w.Reach > 0 && w.Reach < h.age():
		return fmt.Sprintf("it called %s, whose record reaches back only %v; raise its script.record", w.Name, w.Reach.Round(time.Millisecond))
	default:
		return fmt.Sprintf("it called %s, which has no finished request with this id", w.Name)
	}
}
