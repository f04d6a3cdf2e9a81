package cassette

import (
	"net/http"
	"regexp"
	"strings"
	"time"
)

var expiresAttribute = regexp.MustCompile(`(?i)^(.*;\s*expires\s*=\s*)([^;]*)(.*)$`)

// renewCookies lets the cookies of a played response live as long from now as they did from the recording.
// A cookie that had expired then deletes another, and stays as it is.
func (s *stored) renewCookies(header []Field, now time.Time) {
	for i, f := range header {
		if !strings.EqualFold(f.Name, "Set-Cookie") {
			continue
		}
		parts := expiresAttribute.FindStringSubmatch(f.Value)
		if parts == nil {
			continue
		}
		const lastYear = 9000 // dates have four digits, and such a cookie needs no renewal
		expires, recorded := parseCookieDate(parts[2]), s.recordedAt(header)
		if !recorded.IsZero() && expires.After(recorded) && now.After(recorded) && expires.Year() < lastYear {
			header[i].Value = parts[1] + expires.Add(now.Sub(recorded)).UTC().Format(http.TimeFormat) + parts[3]
		}
	}
}

// recordedAt returns when the service has responded, by its own clock if possible; zero if that is not known.
func (s *stored) recordedAt(header []Field) time.Time {
	if date, err := http.ParseTime(valueOf(header, "Date")); err == nil {
		return date
	}
	started, err := time.Parse(time.RFC3339, string(s.Started))
	if err != nil {
		return time.Time{}
	}
	return started.Add(time.Duration(s.Time) * time.Millisecond)
}

// parseCookieDate returns the zero time for a text that is no date. Services write dates with and without dashes.
func parseCookieDate(text string) time.Time {
	text = strings.TrimSpace(text)
	if _, rest, hasWeekday := strings.Cut(text, ","); hasWeekday {
		text = strings.Replace(strings.TrimSpace(rest), "-", " ", 2)
	}
	for _, layout := range []string{"2 Jan 2006 15:04:05 MST", "2 Jan 06 15:04:05 MST", "2 Jan 2006 15:04:05 -0700", time.ANSIC} {
		if date, err := time.Parse(layout, text); err == nil {
			return date
		}
	}
	return time.Time{}
}
