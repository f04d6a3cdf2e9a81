package alarm

import (
	"context"
	"time"
)

// Every calls job once per period until ctx is done, at the times that Next describes.
func Every(ctx context.Context, period time.Duration, job func()) {
	timer := time.NewTimer(Next(period))
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		job()
		timer.Reset(Next(period))
	}
}

// earlyShare is the part of a period by which a timer may expire early on the wall clock, which
// is adjusted now and then.
const earlyShare = 20

// Next returns the time until the wall clock shows the next multiple of period. Jobs that wait
// for it wake the process together, without knowing each other. A multiple that is imminent counts
// as reached.
func Next(period time.Duration) time.Duration { return NextAfter(time.Now(), period) }

// NextAfter is Next from another time than now.
func NextAfter(t time.Time, period time.Duration) time.Duration {
	early := period / earlyShare
	return period + early - time.Duration(t.UnixNano()+int64(early))%period
}
