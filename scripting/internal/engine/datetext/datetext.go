// Package datetext reads dates as Date.parse does in Node. The standard defines only the ISO format (ECMA-262,
// section 21.4.1.32). The rules for other texts are those that Node follows, and a test compares the two.
package datetext

import (
	"regexp"
	"strconv"
	"time"
)

// Parse returns the time that a text names; false if it names none. local applies to a text without a time zone.
func Parse(text string, local *time.Location) (time.Time, bool) {
	f, ok := readISO(text)
	if !ok {
		f, ok = readLoose(text)
	}
	if !ok {
		return time.Time{}, false
	}
	return f.time(local)
}

type fields struct {
	year, month, day int
	clock            [4]int // hour, minute, second, millisecond
	hasZone          bool
	offset           int // minutes east of UTC
}

// maxSeconds is the distance from 1970 up to which a Date is valid.
const maxSeconds = 8.64e12

func (f fields) time(local *time.Location) (time.Time, bool) {
	hour, minute, second, millisecond := f.clock[0], f.clock[1], f.clock[2], f.clock[3]
	isClock := hour < 24 && minute < 60 && second < 60 && millisecond < 1000 || f.clock == [4]int{24}
	if !isClock || f.month < 1 || f.month > 12 || !isDay(f.day) {
		return time.Time{}, false
	}
	at := time.Date(f.year, time.Month(f.month), f.day, hour, minute, second, millisecond*1e6, time.UTC)
	if f.hasZone {
		at = time.Unix(at.Unix()-int64(f.offset)*60, int64(at.Nanosecond()))
	} else {
		at = fromWallClock(at, local)
	}
	return at, !at.Before(time.Unix(-maxSeconds, 0)) && !at.After(time.Unix(maxSeconds, 0))
}

func isDay(n int) bool { return n >= 1 && n <= 31 }

// fromWallClock returns the time at which the clocks of a zone show what wall shows in UTC. A time that is skipped
// or repeated has the offset from before the change, which time.Date does not promise.
func fromWallClock(wall time.Time, zone *time.Location) time.Time {
	offsetAt := func(at time.Time) time.Duration {
		_, seconds := at.In(zone).Zone()
		return time.Duration(seconds) * time.Second
	}
	before, after := offsetAt(wall.AddDate(0, 0, -1)), offsetAt(wall.AddDate(0, 0, 1))
	if offsetAt(wall.Add(-before)) != before && offsetAt(wall.Add(-after)) == after {
		return wall.Add(-after)
	}
	return wall.Add(-before)
}

var isoFormat = regexp.MustCompile(`(?i)^(\d{4}|[+-]\d{6})(?:-(0[1-9]|1[0-2])(?:-(0[1-9]|[12]\d|3[01]))?)?` +
	`(?:T(\d\d):(\d\d)(?::(\d\d)(?:\.(\d+))?)?(Z|([+-])([01]\d|2[0-3]):?([0-5]\d))?)?$`)

func readISO(text string) (fields, bool) {
	m := isoFormat.FindStringSubmatch(text)
	if m == nil || m[1] == "-000000" {
		return fields{}, false
	}
	f := fields{
		year: number(m[1]), month: max(number(m[2]), 1), day: max(number(m[3]), 1),
		clock:   [4]int{number(m[4]), number(m[5]), number(m[6]), milliseconds(m[7])},
		hasZone: m[4] == "" || m[8] != "", offset: 60*number(m[10]) + number(m[11]),
	}
	if m[9] == "-" {
		f.offset = -f.offset
	}
	return f, true
}

// number returns 0 for a part that is absent.
func number(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

// milliseconds converts the digits after a decimal point.
func milliseconds(digits string) int { return number((digits[:min(len(digits), 3)] + "000")[:3]) }
