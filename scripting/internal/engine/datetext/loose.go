package datetext

import (
	"slices"
	"strings"
)

// A looseReader reads texts such as "Fri, 05 Jan 2024 10:00:00 GMT" and "1/5/24 10:00 PM". It sorts each number
// into the time, the zone or the date by what surrounds it.
type looseReader struct {
	tokens
	date, clock []int // in the order of the text
	month       int   // 0 unless it is named
	halfDay     int   // 1 for AM, 2 for PM, otherwise 0
	hasNumber   bool  // words before the first number are ignored

	sign, zoneHours, zoneMinutes int  // sign is 0 if there is no zone
	wantsZoneMinutes             bool // after +01:
}

func readLoose(text string) (fields, bool) {
	r := looseReader{tokens: tokens{text}}
	r.readISODate()
	for t := r.next(); t != ""; t = r.next() {
		if !r.read(t) {
			return fields{}, false
		}
	}
	return r.fields()
}

// readISODate reads as much of yyyy-mm-dd as the text begins with.
func (r *looseReader) readISODate() {
	sign, digits := "", 4
	if r.peek().isSign() {
		sign, digits = r.rest[:1], 6
	}
	for _, most := range []int{999999, 12, 31} {
		after := tokens{r.rest[len(sign):]}
		t := after.next()
		if len(t) != digits || !t.is(isDigit) || t.number() > most || t.number() == 0 && (digits == 2 || sign == "-") {
			return
		}
		r.tokens, r.date, r.hasNumber = after, append(r.date, number(sign+string(t))), true
		if len(r.date) == 3 || !r.skip("-") {
			return
		}
		sign, digits = "", 2
	}
}

// read returns false if the text cannot be a date.
func (r *looseReader) read(t token) bool {
	isUTC := r.sign != 0 && r.zoneHours == 0 && r.zoneMinutes == 0 && !r.wantsZoneMinutes
	switch {
	case t.is(isDigit):
		r.hasNumber = true
		return r.readNumber(t.number())
	case t.is(isLetter):
		return r.readWord(strings.ToLower(string(t)))
	case t.isSign() && (isUTC || len(r.clock) > 0):
		return r.readOffset(t)
	}
	return !r.hasNumber || !t.isSign() && t != ")"
}

func (r *looseReader) readNumber(n int) bool {
	continuesClock := (len(r.clock) == 1 || len(r.clock) == 2) && n < 60 || len(r.clock) == 3 && n < 1000
	switch {
	case len(r.clock) == 0 && r.skip("::"):
		r.clock = []int{n, 0}
	case r.skip(":"):
		if r.skip(":") {
			return false
		}
		r.skip(".")
		r.clock = append(r.clock, n)
		return len(r.clock) <= 4
	case r.skip(".") && continuesClock:
		fraction := r.next()
		r.endClock(n, milliseconds(string(fraction)))
		return fraction.is(isDigit)
	case r.wantsZoneMinutes && n < 60:
		r.zoneMinutes, r.wantsZoneMinutes = n, false
	case continuesClock:
		r.endClock(n)
		after := r.peek()
		return after == "" || after.is(isSpace) || after.isSign() || after == "Z" || after == "z"
	default:
		r.skip("-")
		r.date = append(r.date, n)
		return len(r.date) <= 3
	}
	return true
}

func (r *looseReader) endClock(last ...int) { r.clock = slices.Concat(r.clock, last, []int{0, 0})[:4] }

//nolint:gochecknoglobals // immutable tables
var (
	months    = []string{"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"}
	halfDays  = map[string]int{"am": 1, "pm": 2}
	hoursWest = map[string]int{"z": 0, "ut": 0, "utc": 0, "gmt": 0, "edt": 4, "est": 5, "cdt": 5, "cst": 6, "mdt": 6, "mst": 7, "pdt": 7, "pst": 8}
)

func (r *looseReader) readWord(word string) bool {
	month := slices.Index(months, word[:min(len(word), 3)]) + 1
	hours, isZone := hoursWest[word]
	switch {
	case halfDays[word] > 0 && len(r.clock) > 0:
		r.halfDay = halfDays[word]
	case month > 0:
		r.month = month
		r.skip("-")
	case isZone && r.hasNumber:
		r.sign, r.zoneHours, r.zoneMinutes, r.wantsZoneMinutes = -1, hours, 0, false
	default:
		return !r.hasNumber && !r.peek().is(isDigit)
	}
	return true
}

// readOffset reads +1, +0100, or the hours of +01:00.
func (r *looseReader) readOffset(sign token) bool {
	var digits token
	if r.peek().is(isDigit) {
		digits = r.next()
	}
	r.hasNumber, r.sign = true, number(string(sign)+"1")
	r.zoneHours, r.zoneMinutes, r.wantsZoneMinutes = digits.number(), 0, r.peek() == ":"
	if !r.wantsZoneMinutes && len(digits) > 2 {
		r.zoneHours, r.zoneMinutes = r.zoneHours/100, r.zoneHours%100
	}
	return r.wantsZoneMinutes || len(digits) >= 1 && len(digits) <= 4
}

func (r *looseReader) fields() (fields, bool) {
	f := fields{hasZone: r.sign != 0, offset: r.sign * (60*r.zoneHours + r.zoneMinutes)}
	f.year, f.month, f.day = r.yearMonthDay()
	switch {
	case f.year < 0:
	case f.year < 50:
		f.year += 2000
	case f.year < 100:
		f.year += 1900
	}
	copy(f.clock[:], r.clock)
	hour := f.clock[0]
	if r.halfDay > 0 {
		f.clock[0] = hour%12 + 12*(r.halfDay-1)
	}
	return f, len(r.date) > 0 && (r.halfDay == 0 || hour <= 12)
}

// yearMonthDay orders the numbers of the date. One that is missing counts as 1, so the year is then 2001.
func (r *looseReader) yearMonthDay() (year, month, day int) {
	n := [3]int{1, 1, 1}
	copy(n[:], r.date)
	switch {
	case r.month > 0 && isDay(n[0]):
		return n[1], r.month, n[0]
	case r.month > 0:
		return n[0], r.month, n[1]
	case isDay(n[0]):
		return n[2], n[0], n[1]
	}
	return n[0], n[1], n[2]
}
