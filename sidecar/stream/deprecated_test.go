package stream_test

import (
	"testing"

	"outrider/sidecar/internal/budget"
	"outrider/sidecar/stream"
)

func TestBudgetKnowsTheSizesOfTheUsualBuffers(t *testing.T) {
	if want := stream.SmallBuffer + stream.BodyBuffer; budget.UsualBuffers != want {
		t.Errorf("the budget expects %d bytes, but the buffers have %d", budget.UsualBuffers, want)
	}
}

func TestReleasedNamesStillLimitReservations(t *testing.T) {
	const limit = 8 << 20
	l := stream.NewNetLoop()
	l.LimitMemory(limit, patience)
	if !l.ReserveIdle(limit/2) || l.ReserveIdle(1) || l.MemoryIsShort() {
		t.Error("idle connections do not get exactly half of the limit")
	}
	l.ReleaseIdle(limit / 2)
	if l.Charge(2 * limit); l.Reserve(1) || !l.Overcommitted() || !l.ReserveIsLow() || l.ContendedMemory() != 2*limit {
		t.Error("twice the limit is not noticed")
	}
	if l.Release(2 * limit); l.Buffers().Lent() != 0 {
		t.Errorf("%d bytes are still lent", l.Buffers().Lent())
	}
}

func TestReleasedPartyResumesARequestAndKeepsItsConnection(t *testing.T) {
	l := running(t, stream.NewLoop())
	c, f := pair(t, l)
	var p stream.Party
	l.Start(c, &handler{idle: patience, serve: func() stream.Next {
		p.Wait(stream.Waiter{Conn: c, Resume: func() stream.Next {
			defer p.Leave(l)
			_ = c.Write(c.Bytes())
			c.Advance(len(c.Bytes()))
			return stream.Keep
		}})
		return stream.Done
	}})
	for _, request := range []string{"1", "2"} {
		f.send(request)
		f.expect(request)
	}
	f.fin()
	f.expectEnd()
}
