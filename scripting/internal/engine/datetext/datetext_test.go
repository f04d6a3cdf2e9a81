package datetext

import (
	"testing"
	"time"
)

func samples() []string {
	return []string{
		"", "soon", "1704412800", "1704412800000", "+4915112345678", "20240105", "555-1234", "42", "1.2.3", "10.0.0.1", "v 1",
		"2024-01-05", "2024-01-05t10:00:00z", "2024-01-05T10:00:00.123456789+01:00", "2024-01-05T10:00", "2024-01-05T24:00:00Z",
		"2024-02-30", "2024-13-01", "2024-01-05T10:00:60Z", "2024-01-05 10:00:00 +0100", "2024-1-5", "2024/01/05 10:00", "5.1.2024",
		"Fri, 05 Jan 2024 10:00:00 GMT", "Friday, 05-Jan-24 10:00:00 GMT", "Fri Jan  5 10:00:00 2024", "January 5, 2024 10:00 PM EST",
		"Fri Jan 05 2024 10:00:00 GMT+0100 (Central European Standard Time)", "5 Jan 2024 10:00 CET", "05/Jan/2024:10:00:00 +0000",
		"1/5/2024, 12:00:00\u202fAM", "+275760-09-13T00:00:00Z", "+275760-09-13T00:00:00.001Z", "-271821-04-20T00:00:00Z", "0000-01-01T00:00Z",
		"2024-03-10T02:30", "2024-11-03T01:30", "2024-03-31 02:30", "2024-10-27 02:30",
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range samples() {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		at, ok := Parse(text, time.UTC)
		if !ok || at.UTC().Year() < 0 || at.UTC().Year() > 9999 {
			return
		}
		if again, ok := Parse(at.UTC().Format(time.RFC3339Nano), time.UTC); !ok || !again.Equal(at) {
			t.Errorf("%q is %v, which is read as %v", text, at, again)
		}
	})
}
