package health

import (
	"fmt"
	"strings"
)

// maxReasons limits how many different reasons a log line names.
const maxReasons = 3

// reasons lists why results in a row failed, in order. All failures are counted,
// but only the last maxReasons reasons are kept.
type reasons []counted

type counted struct {
	reason string
	times  int
}

func (r reasons) add(reason string) reasons {
	if last := len(r) - 1; last >= 0 && r[last].reason == reason {
		r[last].times++
		return r
	}
	if len(r) == maxReasons {
		r[1].times += r[0].times
		r = append(r[:0], r[1:]...)
	}
	return append(r, counted{reason, 1})
}

// String formats the list: "refused" for one failure, and "failed 3 times: refused, then reset" for more.
func (r reasons) String() string { return r.describe("") }

// describe is like String, and adds a phrase that says when the failures happened, such as " in 10s".
func (r reasons) describe(when string) string {
	total, names := 0, make([]string, len(r))
	for i, c := range r {
		total, names[i] = total+c.times, c.reason
	}
	list := strings.Join(names, ", then ")
	switch {
	case total > 1:
		return fmt.Sprintf("failed %d times%s: %s", total, when, list)
	case when != "":
		return fmt.Sprintf("failed once%s: %s", when, list)
	}
	return list
}
