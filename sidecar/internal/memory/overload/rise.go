package overload

import "time"

// A rise follows how fast an amount grows. The zero value is ready for use.
type rise struct {
	began           time.Time // of the present period
	initial, before int64     // the amount at that time, and its growth in the period before
}

const risePeriod = time.Second / 4

// add takes the present amount, and returns its growth in this period or the last, whichever is larger.
func (r *rise) add(amount int64, now time.Time) int64 {
	if passed := now.Sub(r.began); passed >= risePeriod {
		*r = rise{began: now, initial: amount, before: (amount - r.initial) / int64(passed/risePeriod)}
	}
	return max(amount-r.initial, r.before, 0)
}
