package folder

import (
	"fmt"
	"sync"
	"time"
)

// probeTimeout is the time after which a disk counts as hung.
const probeTimeout = time.Second

// Probe is Check for a caller that must not hang with the disk. Concurrent calls share one check, so
// a hung disk holds only one thread, and later calls return at once.
func (f *Folder) Probe() error {
	answered, err := f.prober.run(f.Check)
	if !answered {
		return fmt.Errorf("cannot read the folder %s: the disk does not answer", f.Dir)
	}
	return err
}

// A prober runs one check at a time.
type prober struct {
	// mu guards running, which is nil between checks.
	mu      sync.Mutex
	running *probe
}

// A probe is one check. Its err is valid once done is closed.
type probe struct {
	deadline time.Time
	done     chan struct{}
	err      error
}

// run returns the result of the running check, or of a new one. It reports false if that is overdue.
func (p *prober) run(check func() error) (answered bool, err error) {
	current := p.join(check)
	select {
	case <-current.done:
		return true, current.err
	case <-time.After(time.Until(current.deadline)):
		return false, nil
	}
}

func (p *prober) join(check func() error) *probe {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running != nil {
		return p.running
	}
	started := &probe{deadline: time.Now().Add(probeTimeout), done: make(chan struct{})}
	p.running = started
	go func() { // a system call cannot be interrupted, so a shutdown does not wait for this
		started.err = check()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.running = nil
		close(started.done)
	}()
	return started
}
