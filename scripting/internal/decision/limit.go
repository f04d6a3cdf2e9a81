package decision

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/jsvalue"
	"outrider/scripting/spelling"
)

// A Limit limits the rate of the requests with one key. Requests beyond it get 429.
type Limit struct {
	Key    string // "" means the client's address
	Rate   string // as the script wrote it, such as "100/min"
	Count  int    // requests in each Period
	Period time.Duration
	Burst  int  // requests that may come at once
	Fleet  bool // the rate is that of all sidecars together
}

// Keys of limit, and the units of its rate.
//
//nolint:gochecknoglobals // immutable tables
var (
	LimitKeys = []string{"key", "rate", "burst", "fleet"}
	periods   = map[string]time.Duration{"s": time.Second, "min": time.Minute, "h": time.Hour, "day": 24 * time.Hour}
)

// maxLimit is the highest number of requests in a rate, and the largest burst.
const maxLimit = 1_000_000

// ParseRate parses a rate such as "100/min".
func ParseRate(rate string) (count int, period time.Duration, ok bool) {
	number, unit, _ := strings.Cut(rate, "/")
	count, err := strconv.Atoi(number)
	period = periods[unit]
	return count, period, err == nil && count > 0 && count <= maxLimit && period > 0
}

// InvalidRate describes a rate that is none.
func InvalidRate(what string) string {
	return fmt.Sprintf("limit.rate is %s; expected a string such as '10/s', '100/min', '1000/h' or '5000/day', up to %d", what, maxLimit)
}

// newLimit completes a limit. burst is 0 if the script gave none.
func newLimit(key, rate string, burst float64, fleet bool) (*Limit, error) {
	l := &Limit{Key: key, Rate: rate, Fleet: fleet}
	var ok bool
	if l.Count, l.Period, ok = ParseRate(rate); !ok {
		return nil, errors.New(InvalidRate("the string " + strconv.Quote(chars.ShortName(rate))))
	}
	if burst != math.Trunc(burst) || burst < 0 || burst > maxLimit {
		return nil, fmt.Errorf("limit.burst is %v; expected a whole number from 1 to %d", burst, maxLimit)
	}
	if l.Burst = int(burst); l.Burst == 0 {
		l.Burst = l.Count
	}
	return l, nil
}

// String describes a limit without its key, which may be a credential.
func (l *Limit) String() string {
	text := l.Rate
	if l.Burst != l.Count {
		text += ", burst " + strconv.Itoa(l.Burst)
	}
	if l.Fleet {
		text += ", across all sidecars"
	}
	if l.Key == "" {
		text += ", per client address"
	}
	return text
}

// readLimit reads the value of limit.
func readLimit(v jsvalue.Value) (*Limit, error) {
	if v.IsNothing() {
		return nil, nil
	}
	object, ok := v.Members()
	if !ok {
		return nil, fmt.Errorf("limit is %s; expected an object such as { key: req.ip, rate: '10/s' }", v.Describe())
	}
	if name, found := object.UnknownKey(LimitKeys); found {
		return nil, UnknownLimitKey(name)
	}
	key, err := readKey("limit.key", object.Get("key"))
	if err != nil {
		return nil, err
	}
	rate := object.Get("rate")
	if rate.Kind != jsvalue.KindText {
		return nil, errors.New(InvalidRate(rate.Describe()))
	}
	burst := object.Get("burst")
	if !burst.IsNothing() && (burst.Kind != jsvalue.KindNumber || burst.Number == 0) {
		return nil, fmt.Errorf("limit.burst is %s; expected a whole number from 1 to %d", burst.Describe(), maxLimit)
	}
	fleet := object.Get("fleet")
	if !fleet.IsNothing() && !fleet.IsBoolean() {
		return nil, fmt.Errorf("limit.fleet is %s; expected true or false", fleet.Describe())
	}
	return newLimit(key, rate.Text, burst.Number, fleet.Truthy())
}

// UnknownLimitKey returns the error for a key that limit does not have.
func UnknownLimitKey(name string) error {
	return fmt.Errorf("limit has the unknown key %q%s; expected one of %s", chars.ShortName(name), spelling.DidYouMean(name, LimitKeys), strings.Join(LimitKeys, ", "))
}
