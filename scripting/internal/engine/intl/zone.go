package intl

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // containers often have no zoneinfo
)

// A ZoneCache finds time zones by name. It is safe for concurrent use.
type ZoneCache struct{ zones sync.Map } // of *time.Location, by valid name

// Find returns the time zone of a name such as Europe/Berlin, in any case, or of an offset such as
// +02:00.
func (c *ZoneCache) Find(name string) (*time.Location, error) {
	if zone, ok := c.zones.Load(name); ok {
		return zone.(*time.Location), nil
	}
	for _, spelling := range []string{name, capitalize(name), strings.ToUpper(name)} {
		if spelling == "" || strings.EqualFold(spelling, "local") {
			break
		}
		if zone, err := time.LoadLocation(spelling); err == nil {
			if spelling == name { // a bounded number: the others depend on the caller
				c.zones.Store(name, zone)
			}
			return zone, nil
		}
	}
	if at, err := time.Parse("-07:00", name); err == nil {
		_, offset := at.Zone()
		return time.FixedZone(name, offset), nil
	}
	return nil, fmt.Errorf("Invalid time zone specified: %s", name) //nolint:staticcheck // the message of browsers and Node
}

// capitalize spells a name as the time zone database does, for nearly all names.
func capitalize(name string) string {
	b := []byte(strings.ToLower(name))
	for i := range b {
		if (i == 0 || strings.IndexByte("/_-", b[i-1]) >= 0) && 'a' <= b[i] && b[i] <= 'z' {
			b[i] -= 'a' - 'A'
		}
	}
	return string(b)
}

// LocalName returns the name of the local time zone, which package time finds the same way but
// does not tell.
func LocalName() string {
	if name, ok := os.LookupEnv("TZ"); ok { //nolint:forbidigo // package time reads it, too, and does not tell the name
		name = strings.TrimPrefix(name, ":")
		if _, err := time.LoadLocation(name); err == nil && name != "" && name != "Local" {
			return name
		}
		return "UTC"
	}
	target, _ := os.Readlink("/etc/localtime")
	if _, name, ok := strings.Cut(target, "zoneinfo/"); ok {
		return name
	}
	return "UTC"
}

// longZoneNames are the names of common time zones, by their abbreviation.
//
//nolint:gochecknoglobals // immutable table
var longZoneNames = map[string]string{
	"EST": "Eastern Standard Time", "EDT": "Eastern Daylight Time", "CST": "Central Standard Time", "CDT": "Central Daylight Time",
	"MST": "Mountain Standard Time", "MDT": "Mountain Daylight Time", "PST": "Pacific Standard Time", "PDT": "Pacific Daylight Time",
	"AKST": "Alaska Standard Time", "AKDT": "Alaska Daylight Time", "HST": "Hawaii-Aleutian Standard Time",
	"GMT": "Greenwich Mean Time", "BST": "British Summer Time", "UTC": "Coordinated Universal Time",
	"CET": "Central European Standard Time", "CEST": "Central European Summer Time",
	"EET": "Eastern European Standard Time", "EEST": "Eastern European Summer Time",
	"WET": "Western European Standard Time", "WEST": "Western European Summer Time", "JST": "Japan Standard Time",
}

// zoneName returns the name of the time zone of t. English has abbreviations for those of its own
// region; others are written as an offset.
func (l Locale) zoneName(t time.Time, width string) string {
	abbreviation, offset := t.Zone()
	continent, _, _ := strings.Cut(t.Location().String(), "/")
	american := continent == "America" || continent == "US" || continent == "Canada" || abbreviation == "HST"
	name, known := longZoneNames[abbreviation]
	known = known && (american || continent != "Asia" || abbreviation == "JST") // CST is China's as well
	usual := american && !l.dayFirst || continent == "Europe" && l.hours24 || abbreviation == "UTC" || abbreviation == "GMT" && offset == 0
	switch {
	case width == long && known:
		return name
	case width == short && known && usual:
		return abbreviation
	}
	sign := '+'
	if offset < 0 {
		sign, offset = '-', -offset
	}
	hours, minutes := offset/3600, offset/60%60
	if strings.HasPrefix(width, "long") {
		return fmt.Sprintf("GMT%c%02d:%02d", sign, hours, minutes)
	}
	if minutes == 0 {
		return fmt.Sprintf("GMT%c%d", sign, hours)
	}
	return fmt.Sprintf("GMT%c%d:%02d", sign, hours, minutes)
}
