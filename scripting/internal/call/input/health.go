package input

import "slices"

// A HealthSnapshot holds the health of the clusters for one call. Each cluster is read once,
// so a decision does not mix two states, and the record has the state that the call saw.
type HealthSnapshot struct {
	clusters []ClusterHealth
	index    map[string]int // by name; used if there are many
	Observed bool           // the script itself has read numbers, so a rerun has to see the same
}

// maxScanned is the number of clusters up to which a linear search is faster than a map.
const maxScanned = 32

// Reset empties the snapshot for the next call.
func (h *HealthSnapshot) Reset() {
	h.clusters, h.Observed = h.clusters[:0], false
	if len(h.index) > 0 {
		clear(h.index)
	}
}

// restore fills an empty snapshot with what an earlier run has read.
func (h *HealthSnapshot) restore(clusters []ClusterHealth) {
	h.clusters = append(h.clusters, clusters...)
	if len(h.clusters) > maxScanned {
		h.indexAll()
	}
}

// Observe is find for numbers that the script gets to see.
func (h *HealthSnapshot) Observe(name string, from Clusters) ClusterHealth {
	h.Observed = true
	return h.Find(name, from)
}

// Find returns the health of a cluster, and reads it if the call has not done so yet.
func (h *HealthSnapshot) Find(name string, from Clusters) ClusterHealth {
	if len(h.clusters) <= maxScanned {
		for _, c := range h.clusters {
			if c.Name == name {
				return c
			}
		}
	} else if i, ok := h.index[name]; ok {
		return h.clusters[i]
	}
	c := ClusterHealth{Name: name}
	c.Healthy, c.Total, c.Known = from.Health(name)
	if !c.Known && h.Full() {
		return c // does not change during a call: the configuration is replaced as a whole
	}
	h.clusters = append(h.clusters, c)
	if len(h.clusters) > maxScanned {
		h.indexAll()
	}
	return c
}

// Full reports whether the snapshot takes no more names of clusters that do not exist.
func (h *HealthSnapshot) Full() bool { return len(h.clusters) >= MaxAbsent }

// Load returns the load of a cluster, and reads it if the call has not done so yet.
func (h *HealthSnapshot) Load(name string, from Clusters) *ClusterLoad {
	if !h.Observe(name, from).Known {
		return new(ClusterLoad)
	}
	c := &h.clusters[slices.IndexFunc(h.clusters, func(c ClusterHealth) bool { return c.Name == name })]
	if c.Load == nil {
		c.Load = new(ClusterLoad)
		if live, ok := from.(LiveClusters); ok {
			*c.Load = live.Load(name)
		}
	}
	return c.Load
}

func (h *HealthSnapshot) indexAll() {
	if h.index == nil {
		h.index = make(map[string]int)
	}
	for i := len(h.index); i < len(h.clusters); i++ {
		h.index[h.clusters[i].Name] = i
	}
}

// recorded appends the clusters that the call has read.
func (h *HealthSnapshot) recorded(to []ClusterHealth) []ClusterHealth {
	return append(slices.Grow(to, len(h.clusters)), h.clusters...)
}
