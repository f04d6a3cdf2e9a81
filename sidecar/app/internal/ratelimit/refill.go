package ratelimit

// byRefill is a shard as a heap.Interface: the bucket that is full again first is on top.
type byRefill shard

func (h *byRefill) Len() int { return len(h.heap) }

func (h *byRefill) Less(i, j int) bool { return h.buckets[h.heap[i]].full < h.buckets[h.heap[j]].full }

func (h *byRefill) Swap(i, j int) {
	h.heap[i], h.heap[j] = h.heap[j], h.heap[i]
	h.buckets[h.heap[i]].place, h.buckets[h.heap[j]].place = int32(i), int32(j)
}

// Push and Pop are not used: a shard appends to its heap itself, and reuses buckets instead of removing them.
func (*byRefill) Push(any) {}

func (*byRefill) Pop() any { return nil }
