package scripting

import "sync/atomic"

// A ticket determines who owns a runtime: a call, the watchdog, or neither. It is one
// word with the number of the call in the upper bits and a phase in the lower ones.
// Every transition is one compare-and-swap, so exactly one side wins:
//
//	preparing -> running                         created, now running the script's top-level code
//	idle -> running -> idle                      the call ended in time
//	        running -> running                   the owner starts another call with a new deadline
//	        running -> parsing -> running        the same, after parsing an input, to which no limit applies
//	        running -> interrupted -> retired    interrupted by the watchdog; the call ended afterwards
//	        running -> interrupted -> abandoned  the call did not end; the watchdog gave the runtime up
//	idle -> retired                              an unused spare
//	        running -> retired                   the engine failed during the call
//
// Interrupted, retired and abandoned runtimes never serve again, so a late interrupt
// can only hit a runtime that is discarded anyway. The number of the call keeps the
// watchdog from interrupting a later call than the one that it timed.
type ticket struct{ state atomic.Uint64 }

type phase uint64

const (
	preparing phase = iota
	idle
	running
	parsing
	interrupted
	abandoned
	retired

	phaseBits = 3
	phaseMask = 1<<phaseBits - 1
)

func phaseOf(state uint64) phase { return phase(state & phaseMask) }

func with(state uint64, p phase) uint64 { return state&^phaseMask | uint64(p) }

// open ends the preparation and begins the first call, which runs the top-level code.
// It makes the prepared state visible to goroutines that see the ticket running.
func (t *ticket) open() { t.state.Store(1<<phaseBits | uint64(running)) }

// begin reserves an idle runtime for one call. It returns false if the runtime is not
// idle.
func (t *ticket) begin() bool {
	state := t.state.Load()
	return phaseOf(state) == idle && t.state.CompareAndSwap(state, (state|phaseMask)+1+uint64(running))
}

// restart begins another call on a runtime that the caller already owns, with a new
// deadline. It returns false if the watchdog has interrupted the current one.
func (t *ticket) restart() bool {
	state := t.state.Load()
	return phaseOf(state) == running && t.state.CompareAndSwap(state, (state|phaseMask)+1+uint64(running))
}

// beginParsing keeps the watchdog from interrupting the call, until endParsing. It returns false if that has already happened.
func (t *ticket) beginParsing() bool {
	state := t.state.Load()
	return phaseOf(state) == running && t.move(state, parsing)
}

// endParsing continues the call with a new deadline.
func (t *ticket) endParsing() { t.state.Store((t.state.Load() | phaseMask) + 1 + uint64(running)) }

// end makes the runtime idle again. It returns false if the watchdog has interrupted
// the call; the caller must then retire the runtime.
func (t *ticket) end() bool {
	state := t.state.Load()
	return phaseOf(state) == running && t.state.CompareAndSwap(state, with(state, idle))
}

// retire takes the runtime out of service. It returns false if that has already
// happened.
func (t *ticket) retire() bool {
	for {
		state := t.state.Load()
		if p := phaseOf(state); p == abandoned || p == retired {
			return false
		}
		if t.state.CompareAndSwap(state, with(state, retired)) {
			return true
		}
	}
}

// move changes the phase if the state is still the observed one.
func (t *ticket) move(observed uint64, to phase) bool {
	return t.state.CompareAndSwap(observed, with(observed, to))
}

// live reports whether a call owns the runtime and has not been interrupted.
func (t *ticket) live() bool { return phaseOf(t.state.Load()) == running }

// isBuild reports whether the state belongs to the runtime's first call, which runs the
// top-level code.
func isBuild(state uint64) bool { return state>>phaseBits == 1 }
