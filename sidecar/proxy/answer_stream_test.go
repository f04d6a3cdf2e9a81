package proxy_test

import (
	"strings"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/internal/source/cassette"
)

const (
	lastEvent = "data: [DONE]\n\n"
	lastChunk = "0\r\n\r\n"
)

func halfClosePause(d time.Duration) option {
	return func(s *setup) { s.settings.Limits.HalfClosePause = d }
}

func TestTheAppSoonLearnsThatAClientHasClosedItsEventStream(t *testing.T) {
	faketime.Parallel(t)
	for name, row := range map[string]struct {
		head                string
		headAfter, finAfter time.Duration
		endsAfter           time.Duration
	}{
		"a quiet stream":               {eventStreamHead, 0, time.Minute, 100 * time.Millisecond},
		"soon after a late head":       {eventStreamHead, 2 * time.Second, 2500 * time.Millisecond, 100 * time.Millisecond},
		"just before a late head":      {eventStreamHead, 2 * time.Second, 1500 * time.Millisecond, 600 * time.Millisecond},
		"a client that may listen":     {eventStreamHead, 0, 900 * time.Millisecond, 15 * time.Second},
		"a response that is no stream": {otherStreamHead, 0, time.Minute, 15 * time.Second},
	} {
		runRow(t, name, true, func(t *testing.T) {
			up := newUpstream(t, func(c *far) {
				c.request()
				time.Sleep(row.headAfter)
				c.write(row.head)
				_ = c.awaitClose()
			})
			sc := newSidecar(t, to(up), halfClosePause(15*time.Second))
			time.Sleep(time.Minute)
			c := dialRaw(t, sc.addr).send(getRoot)
			time.Sleep(row.finAfter)
			c.fin()
			closed := time.Now()
			<-up.conn(0).gone
			expectElapsed(t, closed, row.endsAfter, max(40*time.Millisecond, row.endsAfter/20))
		})
	}
}

func TestAClientThatHalfClosesAfterASlowUploadStillGetsItsEvents(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newUpstream(t, func(c *far) {
			c.readUntil("\r\n\r\n")
			c.write(eventStreamHead)
			c.readUntil("hello")
			time.Sleep(5 * time.Second)
			c.write(asChunk(lastEvent) + lastChunk)
		})
		c := dialRaw(t, newSidecar(t, to(up)).addr).send(strings.TrimSuffix(postHello, "hello"))
		time.Sleep(3 * time.Second)
		c.send("hello")
		time.Sleep(500 * time.Millisecond)
		c.fin()
		if a := c.response(); a.body != lastEvent || a.err != nil {
			t.Errorf("got %q, %v", a.body, a.err)
		}
	})
}

// leaveAtLastEvent lets a client close its connection at the last event of a stream, whose end follows after a delay.
func leaveAtLastEvent(t *testing.T, delay time.Duration, options ...option) *sidecar {
	up := newUpstream(t, func(c *far) {
		c.request()
		c.write(eventStreamHead)
		time.Sleep(5 * time.Second)
		c.write(asChunk(lastEvent))
		time.Sleep(delay)
		c.write(lastChunk)
	})
	sc := newSidecar(t, append(options, to(up))...)
	c := dialRaw(t, sc.addr).send(get(""))
	c.head()
	c.expect(asChunk(lastEvent))
	c.close()
	sc.rest(t)
	return sc
}

func TestAStreamThatEndsRightAfterItsClientHasLeftIsComplete(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		log := new(book)
		leaveAtLastEvent(t, 80*time.Millisecond, log.option())
		if line := log.await(t, 1)[0]; line.fault != "" || !strings.HasPrefix(line.end, "done") {
			t.Errorf("the log has %+v", line)
		}
	})
}

func TestACassetteGetsTheLateEndOfAStreamWhoseClientHasLeft(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		expectRecorded(t, leaveAtLastEvent(t, 2*time.Second, recordedIn(t, har(t), cassette.Auto)), lastEvent)
	})
}
