package proxy

import (
	"strconv"
	"time"
)

// announcedTimeout returns the time that a gRPC client gives its call; false if the call has no deadline.
func (r *Request) announcedTimeout() (time.Duration, bool) {
	return parseGRPCTimeout(string(r.otherField("grpc-timeout")))
}

// parseGRPCTimeout parses the value of a grpc-timeout field: up to 8 digits and a unit
// (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md).
func parseGRPCTimeout(s string) (time.Duration, bool) {
	if len(s) < 2 || len(s) > 9 {
		return 0, false
	}
	var unit time.Duration
	switch s[len(s)-1] {
	case 'H':
		unit = time.Hour
	case 'M':
		unit = time.Minute
	case 'S':
		unit = time.Second
	case 'm':
		unit = time.Millisecond
	case 'u':
		unit = time.Microsecond
	case 'n':
		unit = time.Nanosecond
	default:
		return 0, false
	}
	n, err := strconv.ParseUint(s[:len(s)-1], 10, 32)
	if err != nil {
		return 0, false
	}
	const longest = 1000 * time.Hour // 8 digits of hours would overflow a clock
	if time.Duration(n) > longest/unit {
		return longest, true
	}
	return max(time.Duration(n)*unit, time.Millisecond), true
}
