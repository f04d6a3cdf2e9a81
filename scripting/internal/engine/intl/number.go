package intl

import (
	"math"
	"strconv"
	"strings"
)

// A Number says how to format a number. The zero value rounds to a whole number.
type Number struct {
	Style, Currency, CurrencyDisplay               string
	MinInteger, MinFraction, MaxFraction           int
	MinSignificant, MaxSignificant                 int // 0: the digits of the fraction count
	NoGrouping, Compact, AlwaysSigned, NeverSigned bool
}

// currencySymbols are the symbols of currencies in the United States. Others are written by
// their code.
//
//nolint:gochecknoglobals // immutable table
var currencySymbols = map[string]string{
	"USD": "$", "EUR": "€", "GBP": "£", "JPY": "¥", "INR": "₹", "CNY": "CN¥", "KRW": "₩", "BRL": "R$", "CAD": "CA$",
	"AUD": "A$", "MXN": "MX$", "NZD": "NZ$", "HKD": "HK$", "ILS": "₪", "VND": "₫", "TWD": "NT$", "PHP": "₱",
}

// CurrencyDigits returns the digits of the fraction that amounts of a currency have (ISO 4217).
func CurrencyDigits(code string) int {
	switch code {
	case "JPY", "KRW", "VND", "CLP", "ISK", "XAF", "XOF", "PYG", "UGX":
		return 0
	case "BHD", "JOD", "KWD", "OMR", "TND", "IQD", "LYD":
		return 3
	}
	return 2
}

// FormatNumber formats a number.
func FormatNumber(x float64, n Number) []Part {
	var parts []Part
	add := func(kind, value string) {
		if value != "" {
			parts = append(parts, Part{kind, value})
		}
	}
	if n.Style == "percent" {
		x *= 100
	}
	suffix := ""
	if n.Compact {
		x, suffix = n.compact(x)
	}
	whole, fraction := n.digits(math.Abs(x))
	switch {
	case n.NeverSigned:
	case math.Signbit(x):
		add("minusSign", "-")
	case n.AlwaysSigned:
		add("plusSign", "+")
	}
	if n.Style == "currency" {
		symbol, ok := currencySymbols[n.Currency]
		if n.CurrencyDisplay == "code" || !ok {
			add("currency", n.Currency)
			add("literal", "\u00a0")
		} else {
			add("currency", symbol)
		}
	}
	switch {
	case math.IsNaN(x):
		add("nan", "NaN")
	case math.IsInf(x, 0):
		add("infinity", "∞")
	default:
		for i, group := range n.group(whole) {
			if i > 0 {
				add("group", ",")
			}
			add("integer", group)
		}
		if fraction != "" {
			add("decimal", ".")
			add("fraction", fraction)
		}
	}
	add("compact", suffix)
	if n.Style == "percent" {
		add("percentSign", "%")
	}
	return parts
}

// compact returns the number in thousands, millions, billions or trillions.
func (n Number) compact(x float64) (scaled float64, suffix string) {
	for _, suffix := range []string{"", "K", "M", "B", "T"} {
		whole, _ := n.digits(math.Abs(x))
		if len(whole) <= 3 || suffix == "T" || math.IsInf(x, 0) {
			return x, suffix
		}
		x /= 1000
	}
	return x, ""
}

// digits returns the rounded digits before and after the decimal point.
func (n Number) digits(x float64) (whole, fraction string) {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return "", ""
	}
	// The shortest digits that identify the number, as JavaScript prints it, not its binary value:
	// 1.005 is rounded to 1.01.
	whole, fraction, _ = strings.Cut(strconv.FormatFloat(x, 'f', -1, 64), ".")
	minimum, maximum := n.MinFraction, n.MaxFraction
	if n.Compact && n.MaxSignificant == 0 {
		minimum, maximum = 0, 0
		if x < 10 {
			n.MaxSignificant = 2
		}
	}
	if n.MaxSignificant > 0 {
		leading := len(whole)
		if whole == "0" {
			leading = len(strings.TrimLeft(fraction, "0")) - len(fraction)
		}
		maximum, minimum = n.MaxSignificant-leading, max(0, n.MinSignificant-leading)
	}
	whole, fraction = round(whole, fraction, maximum)
	fraction = strings.TrimRight(fraction, "0")
	fraction += strings.Repeat("0", max(0, minimum-len(fraction)))
	whole = strings.Repeat("0", max(0, n.MinInteger-len(whole))) + whole
	return whole, fraction
}

// round keeps a number of digits after the point; negative numbers of them replace digits before
// it by zeros. Halves are rounded up.
func round(whole, fraction string, keep int) (string, string) {
	if keep >= len(fraction) {
		return whole, fraction
	}
	all := []byte("0" + whole + fraction)
	cut := len(whole) + 1 + keep
	if cut <= 0 {
		return "0", ""
	}
	up := all[cut] >= '5'
	for i := cut; i < len(all); i++ {
		all[i] = '0'
	}
	for i := cut - 1; up && i >= 0; i-- {
		if up = all[i] == '9'; up {
			all[i] = '0'
		} else {
			all[i]++
		}
	}
	whole, fraction = strings.TrimLeft(string(all[:len(whole)+1]), "0"), string(all[len(whole)+1:])
	if whole == "" {
		whole = "0"
	}
	return whole, fraction[:max(0, keep)]
}

// group splits the digits of a whole number into thousands.
func (n Number) group(digits string) (groups []string) {
	if n.NoGrouping || n.Compact && len(digits) < 5 {
		return []string{digits}
	}
	first := len(digits) % 3
	if first > 0 {
		groups = append(groups, digits[:first])
	}
	for i := first; i < len(digits); i += 3 {
		groups = append(groups, digits[i:i+3])
	}
	return groups
}

// Plural returns the category of a number, for texts such as "1 file" and "2 files", or "1st" and
// "2nd" for ordinal numbers.
func Plural(x float64, ordinal bool) string {
	if !ordinal {
		if x == 1 {
			return "one"
		}
		return "other"
	}
	tens, ones := math.Mod(x, 100), math.Mod(x, 10)
	switch {
	case ones == 1 && tens != 11:
		return "one"
	case ones == 2 && tens != 12:
		return "two"
	case ones == 3 && tens != 13:
		return "few"
	}
	return "other"
}
