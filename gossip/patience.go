package gossip

import (
	"context"
	"net"
	"sync"
	"time"
)

const (
	// pingPatience is the least time that a peer gets to answer a ping over TCP.
	pingPatience = 10 * time.Second
	worstScore   = 8 // see HealthScore
)

// patientConn is an outgoing connection that tells a slow peer from a dead one.
//
// memberlist repeats a late ping through other peers and over TCP, and suspects the peer if neither is answered
// by the end of the same second. Every member then passes on the suspicion, and after it the refutation. On a host
// that is short of CPU time, this work makes further pings late, and so it never ends.
//
// But a peer whose kernel has accepted the connection is still running, so its deadline is extended. A peer that
// has crashed or cannot be reached gains no time.
type patientConn struct {
	net.Conn
	ctx      context.Context // ends the pause of Close
	lateness *lateness

	sent, due time.Time // of a ping; zero for an exchange, whose deadline is far enough
	answered  bool
}

func (c *patientConn) SetDeadline(t time.Time) error {
	if now := time.Now(); !t.IsZero() && t.Sub(now) < pingPatience-time.Second {
		c.sent, c.due, t = now, t, now.Add(pingPatience)
	}
	return c.Conn.SetDeadline(t)
}

func (c *patientConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.answered = c.answered || n > 0
	return n, err
}

// Close pauses after a late answer. That holds back the next ping, since memberlist sends one at a time.
func (c *patientConn) Close() error {
	err := c.Conn.Close()
	if !c.answered || c.due.IsZero() {
		return err
	}
	late := time.Now().After(c.due)
	if c.lateness.note(late); late {
		sleep(c.ctx, pauseAfter(time.Since(c.sent)))
	}
	return err
}

// lateness describes the recent answers to pings. memberlist takes a late one for a success.
type lateness struct {
	mu     sync.Mutex
	score  int  // rises with each late answer, and falls with each one in time
	latest bool // was late
}

func (l *lateness) note(late bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest = late; late {
		l.score = min(l.score+1, worstScore)
	} else {
		l.score = max(l.score-1, 0)
	}
}

func (l *lateness) get() (score int, latest bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.score, l.latest
}
