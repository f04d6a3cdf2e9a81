// Package intl formats dates and numbers in English like the Intl API of JavaScript
// (ECMA-402, https://tc39.es/ecma402/). The patterns are those of the Unicode CLDR, which Node
// uses too.
package intl

import (
	"fmt"
	"regexp"
	"strings"
)

// A Locale has the conventions of a region. The zero value has those of the United States.
type Locale struct {
	order    order
	padded   bool // numeric days and months have two digits
	dayFirst bool // 31 January instead of January 31
	hours24  bool
	am, pm   string
	join     string // between date and time
	short    Date   // widths of the fields in the short date
}

// An order is the order of the fields in a numeric date.
type order uint8

const (
	monthDayYear order = iota
	dayMonthYear
	yearMonthDay
)

//nolint:gochecknoglobals // immutable tables
var (
	shortYear = Date{Year: twoDigit, Month: numeric, Day: numeric}
	fullYear  = Date{Year: numeric, Month: twoDigit, Day: twoDigit}
	shortAll  = Date{Year: twoDigit, Month: twoDigit, Day: twoDigit}

	american   = Locale{am: "AM", pm: "PM", join: ", ", short: shortYear}
	worldwide  = Locale{order: dayMonthYear, padded: true, dayFirst: true, am: "am", pm: "pm", join: ", ", short: shortYear}
	british    = Locale{order: dayMonthYear, padded: true, dayFirst: true, hours24: true, am: "am", pm: "pm", join: ", ", short: fullYear}
	canadian   = Locale{order: yearMonthDay, padded: true, am: "a.m.", pm: "p.m.", join: ", ", short: fullYear}
	indian     = Locale{order: dayMonthYear, dayFirst: true, am: "am", pm: "pm", join: ", ", short: shortAll}
	swedish    = Locale{order: yearMonthDay, padded: true, dayFirst: true, hours24: true, am: "fm", pm: "em", join: " ", short: fullYear}
	tagPattern = regexp.MustCompile(`^[A-Za-z]{2,8}(-[A-Za-z0-9]{1,8})*$`)
)

// FindLocale returns the conventions of a language tag such as en-GB. It returns those of the
// United States and false for other languages than English. Numeric dates of sv-SE are supported,
// because scripts use them to write dates as 2026-01-31. An invalid tag is an error.
func FindLocale(tag string) (locale Locale, supported bool, err error) {
	if !tagPattern.MatchString(tag) {
		return american, false, fmt.Errorf("%q is not a language tag such as en-US", tag)
	}
	language, region, _ := strings.Cut(strings.ToLower(tag), "-")
	region, _, _ = strings.Cut(region, "-")
	switch {
	case language == "sv":
		return swedish, true, nil
	case language != "en":
		return american, false, nil
	}
	switch region {
	case "gb", "ie":
		return british, true, nil
	case "ca":
		return canadian, true, nil
	case "in":
		return indian, true, nil
	case "", "us", "u", "latn", "ph", "pr", "gu", "vi":
		return american, true, nil
	}
	return worldwide, true, nil
}

// A Part is a piece of a formatted value, such as {"month", "January"}. Text between the fields
// has the type "literal".
type Part struct{ Type, Value string }

// Join returns the text of all parts.
func Join(parts []Part) string {
	var b strings.Builder
	for _, p := range parts {
		b.WriteString(p.Value)
	}
	return b.String()
}
