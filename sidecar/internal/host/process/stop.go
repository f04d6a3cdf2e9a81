package process

import (
	"syscall"
	"time"
)

// end stops what still runs of an instance, and returns when it has ended. Each process is asked
// once: many take a second signal as the order to abort.
func (p *Process) end(i *instance, toSleep bool) {
	byItself := isClosed(i.ended)
	if byItself && !i.tree.alive() {
		return
	}
	p.report(Change{State: Stopping, PID: i.pid, After: time.Since(i.began)})
	interrupted := byItself && i.exit.Interrupted
	if !interrupted && p.options.Terminal.Interrupted() { // Ctrl-C has reached only the sidecar
		i.tree.signalGroup(syscall.SIGINT)
		interrupted = true
	}
	signalRest := func() {}
	switch {
	case interrupted:
		i.tree.signalUninterrupted(p.options.StopSignal)
	case byItself, p.options.StopScope == All:
		i.tree.signal(p.options.StopSignal)
	default:
		s := &stages{tree: i.tree, signal: p.options.StopSignal}
		s.begin(p.options.StopScope)
		signalRest = s.advance
	}
	p.awaitTree(i, toSleep, signalRest)
	inTime := isClosed(i.ended) && !i.tree.alive()
	if !inTime {
		i.tree.kill()
	}
	<-i.ended
	i.exit.Interrupted = i.exit.Interrupted || interrupted
	i.exit.Killed, i.exit.LeftBehind = !inTime, byItself && !interrupted
}

// awaitTree waits until the command and its descendants have ended, or are to be killed; see Options.Stop.
// Once the command itself has ended, it calls signalRest at each look at them.
func (p *Process) awaitTree(i *instance, toSleep bool, signalRest func()) {
	began, limit := time.Now(), time.After(p.options.Stop)
	var look <-chan time.Time
	var wake <-chan struct{} // nil until the limit has passed
	for ended := i.ended; ; {
		select {
		case <-ended:
			ended, look = nil, time.After(0)
		case <-look:
			if !i.tree.alive() {
				return
			}
			signalRest()
			look = time.After(min(pollPause(time.Since(began)), maxStopPause))
		case <-limit:
			if !toSleep && !isClosed(p.stop) {
				return
			}
			if wake = p.wake; p.options.OnSlowStop != nil {
				p.options.OnSlowStop(i.tree.names())
			}
		case <-wake:
			if wake = nil; !isClosed(p.stop) {
				p.Wake() // for the next instance
				return
			}
		case <-p.kill:
			return
		}
	}
}

// maxStopPause limits the pause between two looks at a stopping command, whose supervisor may soon kill the sidecar.
const maxStopPause = 200 * time.Millisecond
