package overload

import "outrider/sidecar/internal/memory/heap"

// What the kernel charges to a container, in bytes.
const (
	// SocketCost is that of an open socket, without its data.
	SocketCost = 4 << 10
	// messageCost is that of the first bytes that wait in a socket, even if they are only the peer's FIN.
	messageCost = 4 << 10
	// inputCost is that of a full receive buffer of the initial size.
	inputCost = 128 << 10
	// commandsCost is that of two further processes of the program, such as a health check and `outrider status`.
	commandsCost = 12 << 20
)

// A Priority is the margin that must stay free when something is admitted, in eighths of the reserve. So as the memory
// fills, the highest margin is reached first. The reserve is 10 MiB of 64, and 22 MiB of 256.
type Priority int64

// The priorities.
const (
	LongLived  Priority = 8 // a WebSocket, an event stream, or a connection of a TCP listener
	Connection Priority = 6 // any other connection of a client
	request    Priority = 5 // a request on an open connection; beyond it, requests wait for one another
	FromApp    Priority = 4 // a connection of the app, which admitted requests may need
	survival   Priority = 4 // beyond it, the slowest clients are reset
)

// fewSockets is the number of sockets up to which refusing them would save next to nothing, unless they hold much data.
const fewSockets = 256

// reading is the state of a container at one time. Its methods are the rules, as pure functions.
type reading struct {
	Usage
	limit                       int64
	sockets, clients, longLived int
	requests                    int64 // Running and waiting requests take so many bytes.
	filling                     int64 // Socket buffers have lately grown by so many bytes.
	resetting                   bool  // Slow clients have just been reset.
}

// own returns the sidecar's part of the usage. The buffers of an app in the same container cannot be told from its own.
func (r reading) own() int64 { return r.Heap + int64(r.sockets)*SocketCost + r.Buffers }

// traffic returns the part of own that sockets and requests take.
func (r reading) traffic() int64 { return int64(r.sockets)*SocketCost + r.Buffers + r.requests }

// isCrowd reports whether sockets are a part of the usage that is worth limiting.
func (r reading) isCrowd() bool { return r.sockets >= fewSockets || r.buffersMuch() }

func (r reading) buffersMuch() bool { return r.Buffers >= r.reserve()/2 }

func (r reading) hasFewOrdinaryClients() bool { return r.clients-r.longLived < fewSockets }

// reserve returns the bytes that a crowd must leave free. Its fixed part keeps the program's code in the cache of a
// small container.
func (r reading) reserve() int64 { return 6<<20 + r.limit/16 }

// step is the amount of memory that is worth a collection or a reset.
func (r reading) step() int64 { return r.reserve() / 4 }

// margin returns the bytes that must stay free for a priority. Half of the reserve is for the bursts of the traffic,
// which grow with it. So a few clients get further beside a large heap, which cannot burst.
func (r reading) margin(p Priority) int64 {
	return min(r.reserve()/2+r.traffic()/2, r.reserve()) * int64(p) / int64(LongLived)
}

// free returns the bytes up to the limit, if the container had so many more in use. An app cannot take the
// sidecar's share away, or one that keeps its container full would stop all traffic.
func (r reading) free(more int64) int64 {
	share := min(heap.ShareBesideApp(r.limit), r.limit/2)
	return max(r.limit-r.Container-more, share+r.reserve()-r.own())
}

// reusable returns the garbage that counts as free. That is not all of it, because the kernel needs its part at once.
func (r reading) reusable() int64 { return min(r.Garbage, r.step()) }

// room returns the bytes that running work of a priority may still take; negative if its margin is used.
func (r reading) room(p Priority) int64 { return r.free(r.incoming()) + r.reusable() - r.margin(p) }

// roomForRequests is room for further requests. While the buffers of a crowd are filling, the running requests have
// not shown what they take. A busy sidecar leaves their data in the backends' sockets, where no reset frees it.
func (r reading) roomForRequests() int64 {
	if r.sockets < fewSockets {
		return r.room(request)
	}
	return r.room(request) - 2*r.filling
}

// messages returns the bytes that a message in each of so many sockets adds to the usage.
func (r reading) messages(sockets int) int64 {
	if r.FreeBuffers {
		return 0
	}
	return int64(sockets) * messageCost
}

// incoming returns the bytes to keep free for data that may arrive before the sidecar runs again. That is a broadcast
// to all clients, but at most half of what buffers could take. Once clients had to be reset, the others are filling
// their buffers too.
func (r reading) incoming() int64 {
	forBuffers := max(r.free(0)+r.Buffers-r.margin(survival), 0)
	broadcast := min(2*r.messages(r.clients), forBuffers/2)
	if r.resetting {
		return broadcast + r.Buffers/3
	}
	return broadcast
}

// roomForClients is room for new clients. It allows for a message for each client, which may use a part of the margin.
// They may all leave while the sidecar has no CPU, and the kernel accepts their FINs even beyond the limit. A crowd
// also leaves room for commands, since Kubernetes kills the whole container if one does not fit.
func (r reading) roomForClients(p Priority) int64 {
	if p != LongLived && r.hasFewOrdinaryClients() && !r.buffersMuch() {
		return r.room(survival) // pages are served, however far long-lived connections have got
	}
	sudden := max(r.messages(r.clients), min(commandsCost, r.traffic()/2)) - r.margin(survival)
	return r.free(max(sudden, r.incoming())) + r.reusable() - r.margin(p)
}

// lastsWithoutRequests reports whether a room would be negative even after the present requests have ended. Only
// then are idle connections closed for it, since a burst passes.
func (r reading) lastsWithoutRequests(room int64) bool { return room+r.requests+r.Buffers < 0 }

// spare returns the bytes that garbage and cached files may take. They must leave room for a message in each socket,
// and for data that grows between readings.
func (r reading) spare() int64 {
	return r.free(0) - r.reserve() - r.messages(r.sockets) - min(r.Buffers, 8<<20)
}

// heapLimit returns the size at which garbage is collected. It stays above what the heap needs, or the collector
// would run all the time.
func (r reading) heapLimit() int64 { return r.Heap + max(r.spare(), r.step()*3/2-r.Garbage) }

// mayHoldUnused reports whether pools and idle goroutines may keep the memory of an earlier crowd, which must go
// before any client does. The sidecar empties no socket during that collection, so it is left out while they fill.
func (r reading) mayHoldUnused() bool {
	return r.isCrowd() && r.room(Connection) < 0 && r.filling < r.step()/4
}

// needsCollection reports whether garbage has to go at once. The collector itself acts only when the heap grows.
func (r reading) needsCollection() bool {
	return r.free(0) < r.margin(survival) && r.Garbage > r.step()
}
