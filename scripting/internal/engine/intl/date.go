package intl

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Widths of a field.
const (
	numeric  = "numeric"
	twoDigit = "2-digit"
	long     = "long"
	short    = "short"
	narrow   = "narrow"
)

// A Date selects the fields of a formatted date and time, by their widths: "numeric", "2-digit",
// "long", "short" or "narrow". Empty fields are left out.
type Date struct {
	Weekday, Year, Month, Day string
	Hour, Minute, Second      string
	FractionalSecondDigits    int
	TimeZoneName              string
	DateStyle, TimeStyle      string // "full", "long", "medium" or "short"; they replace the fields
	HourCycle                 string // "h11", "h12", "h23" or "h24"; "" means that of the locale
}

// HasDate reports whether a field of the date is selected.
func (d Date) HasDate() bool {
	return d.Weekday+d.Year+d.Month+d.Day+d.DateStyle != ""
}

// HasTime reports whether a field of the time is selected.
func (d Date) HasTime() bool {
	return d.Hour+d.Minute+d.Second+d.TimeStyle != "" || d.FractionalSecondDigits > 0
}

// Cycle returns the cycle of the hours in a locale.
func (d Date) Cycle(l Locale) string {
	switch {
	case d.HourCycle != "":
		return d.HourCycle
	case l.hours24:
		return "h23"
	}
	return "h12"
}

// FormatDate formats a time in its own time zone.
func (l Locale) FormatDate(t time.Time, d Date) []Part {
	d = l.resolveStyles(d)
	l.padded = l.padded && d.DateStyle != "short" // which has widths of its own
	f := dateFormatter{l: l, t: t, d: d}
	f.date()
	if d.HasTime() {
		f.separateTime()
		f.time()
	}
	if d.TimeZoneName != "" {
		if d.HasTime() {
			f.literal(" ")
		} else {
			f.separateTime()
		}
		f.add("timeZoneName", l.zoneName(t, d.TimeZoneName))
	}
	return f.parts
}

// resolveStyles replaces the styles by the fields that they stand for.
func (l Locale) resolveStyles(d Date) Date {
	switch d.DateStyle {
	case "full":
		d.Weekday, d.Year, d.Month, d.Day = long, numeric, long, numeric
	case "long":
		d.Year, d.Month, d.Day = numeric, long, numeric
	case "medium":
		d.Year, d.Month, d.Day = numeric, short, numeric
	case "short":
		d.Year, d.Month, d.Day = l.short.Year, l.short.Month, l.short.Day
	}
	switch d.TimeStyle {
	case "full":
		d.TimeZoneName = long
	case "long":
		d.TimeZoneName = short
	}
	if d.TimeStyle != "" {
		d.Hour, d.Minute = numeric, twoDigit
		if d.TimeStyle != "short" {
			d.Second = twoDigit
		}
	}
	return d
}

type dateFormatter struct {
	l     Locale
	t     time.Time
	d     Date
	parts []Part
}

func (f *dateFormatter) add(kind, value string) { f.parts = append(f.parts, Part{kind, value}) }

// literal adds a separator, except at the beginning.
func (f *dateFormatter) literal(text string) {
	if len(f.parts) > 0 {
		f.add("literal", text)
	}
}

func (f *dateFormatter) date() {
	d, l := f.d, f.l
	switch {
	case d.Month == "" && d.Day != "" && d.Weekday != "": // 5 Monday
		if l.dayFirst {
			f.weekday()
			f.literal(" ")
			f.day(false)
		} else {
			f.day(false)
			f.literal(" ")
			f.weekday()
		}
		if d.Year != "" {
			f.literal(" ")
			f.year()
		}
	case d.Day == "": // January 2026 Monday
		f.month()
		if d.Year != "" && d.Month != "" && isNumeric(d.Month) && l.order == yearMonthDay {
			f.parts = nil
			f.year()
			f.literal("-")
			f.month()
		} else if d.Year != "" {
			f.literal(map[bool]string{true: "/", false: " "}[isNumeric(d.Month)])
			f.year()
		}
		f.literalBefore(" ", f.weekday)
	case d.Month == "":
		f.year()
		f.literalBefore(" ", func() { f.day(false) })
	default:
		f.weekday()
		if l.dayFirst && d.Year == "" {
			f.literal(" ")
		} else {
			f.literal(", ")
		}
		f.dayAndMonth()
	}
}

// literalBefore adds a separator before the next part, if there is one.
func (f *dateFormatter) literalBefore(text string, next func()) {
	before := len(f.parts)
	next()
	if before > 0 && len(f.parts) > before {
		f.parts = append(f.parts[:before], append([]Part{{"literal", text}}, f.parts[before:]...)...)
	}
}

// dayAndMonth writes a date that has at least these two fields.
func (f *dateFormatter) dayAndMonth() {
	day := func() { f.day(isNumeric(f.d.Month) && f.l.padded) }
	separator, beforeYear := " ", " "
	order := f.l.order
	if !isNumeric(f.d.Month) {
		order = monthDayYear
		if f.l.dayFirst {
			order = dayMonthYear
		} else {
			beforeYear = ", "
		}
	} else {
		separator = "/"
		if order == yearMonthDay {
			separator = "-"
		}
		beforeYear = separator
	}
	switch order {
	case monthDayYear:
		f.month()
		f.literal(separator)
		day()
		f.literalBefore(beforeYear, f.year)
	case dayMonthYear:
		day()
		f.literal(separator)
		f.month()
		f.literalBefore(beforeYear, f.year)
	case yearMonthDay:
		f.year()
		f.literalBefore(separator, f.month)
		f.literal(separator)
		day()
	}
}

func isNumeric(width string) bool { return width == numeric || width == twoDigit }

func (f *dateFormatter) weekday() {
	if f.d.Weekday != "" {
		f.add("weekday", shorten(f.t.Weekday().String(), f.d.Weekday))
	}
}

func (f *dateFormatter) year() {
	switch f.d.Year {
	case numeric:
		f.add("year", strconv.Itoa(f.t.Year()))
	case twoDigit:
		f.add("year", fmt.Sprintf("%02d", f.t.Year()%100))
	}
}

func (f *dateFormatter) month() {
	switch {
	case f.d.Month == "":
	case isNumeric(f.d.Month):
		f.add("month", pad(int(f.t.Month()), f.d.Month == twoDigit || f.l.padded && f.d.Day+f.d.Year != ""))
	default:
		f.add("month", shorten(f.t.Month().String(), f.d.Month))
	}
}

func (f *dateFormatter) day(padded bool) {
	f.add("day", pad(f.t.Day(), padded || f.d.Day == twoDigit))
}

// shorten returns a name in the given width.
func shorten(name, width string) string {
	switch {
	case width == narrow:
		return name[:1]
	case width == short && len(name) > 3:
		return name[:3]
	}
	return name
}

func pad(n int, padded bool) string {
	if padded {
		return fmt.Sprintf("%02d", n)
	}
	return strconv.Itoa(n)
}

func (f *dateFormatter) separateTime() {
	onlyWeekday := f.d.Weekday != "" && f.d.Year+f.d.Month+f.d.Day == ""
	switch {
	case f.d.Month == long:
		f.literal(" at ")
	case onlyWeekday && strings.HasPrefix(f.d.Cycle(f.l), "h1"):
		f.literal(" ")
	default:
		f.literal(f.l.join)
	}
}

func (f *dateFormatter) time() {
	d := f.d
	if d.Hour != "" {
		f.add("hour", f.hour())
	}
	if d.Minute != "" {
		f.literalAfterTime(":")
		f.add("minute", pad(f.t.Minute(), d.Hour+d.Second != ""))
	}
	if d.Second != "" {
		f.literalAfterTime(":")
		f.add("second", pad(f.t.Second(), d.Hour+d.Minute != ""))
	}
	if n := min(d.FractionalSecondDigits, 3); n > 0 {
		f.literalAfterTime(".")
		f.add("fractionalSecond", fmt.Sprintf("%03d", f.t.Nanosecond()/int(time.Millisecond))[:n])
	}
	if d.Hour != "" && strings.HasPrefix(d.Cycle(f.l), "h1") {
		f.literal(" ")
		f.add("dayPeriod", map[bool]string{true: f.l.am, false: f.l.pm}[f.t.Hour() < 12])
	}
}

// literalAfterTime adds a separator behind another field of the time.
func (f *dateFormatter) literalAfterTime(text string) {
	if n := len(f.parts); n > 0 && f.parts[n-1].Type != "literal" {
		f.literal(text)
	}
}

func (f *dateFormatter) hour() string {
	hour, padded := f.t.Hour(), f.d.Hour == twoDigit
	switch f.d.Cycle(f.l) {
	case "h12":
		if hour %= 12; hour == 0 {
			hour = 12
		}
	case "h11":
		hour %= 12
	case "h24":
		if padded = true; hour == 0 {
			hour = 24
		}
	default:
		padded = true
	}
	return pad(hour, padded)
}
