package rollout

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"outrider/scripting"
)

// asked is a request with the fields that probation looks at.
type asked struct{ ip, cookie, path string }

func (asked) Method() string      { return "GET" }
func (a asked) Path() string      { return a.path }
func (asked) RawQuery() string    { return "" }
func (asked) Host() string        { return "test" }
func (asked) Scheme() string      { return "http" }
func (a asked) IP() string        { return a.ip }
func (asked) ID() string          { return "" }
func (asked) Listener() string    { return "main" }
func (asked) TLS() *scripting.TLS { return nil }

func (a asked) Header(name string) (string, bool) {
	return a.cookie, name == "cookie" && a.cookie != ""
}
func (asked) HeaderNames() []string { return nil }

// batch is a number of similar calls. A trailing % in a field is replaced by the number of the
// call.
type batch struct {
	times            int
	ip, cookie, path string
	outcome          scripting.Outcome
}

func (b batch) request(i int) asked {
	numbered := func(s string) string {
		if s == "" || s[len(s)-1] != '%' {
			return s
		}
		return fmt.Sprintf("%s%d", s[:len(s)-1], i)
	}
	return asked{numbered(b.ip), numbered(b.cookie), numbered(b.path)}
}

func TestProbationThresholdsForARollback(t *testing.T) {
	const ok, thrown, late, busy = scripting.OK, scripting.Exception, scripting.Timeout, scripting.Busy
	for _, c := range []struct {
		name  string
		calls []batch
		want  bool
	}{
		{"no error", []batch{{2000, "1.1.1.%", "", "/", ok}}, false},
		{"five errors of two clients", []batch{{100, "1.1.1.%", "", "/", ok}, {5, "2.2.2.%", "", "/", thrown}}, true},
		{"four errors", []batch{{100, "1.1.1.%", "", "/", ok}, {4, "2.2.2.%", "", "/", thrown}}, false},
		{"one client's bad cookie on many paths", []batch{{100, "1.1.1.%", "", "/", ok}, {90, "2.2.2.2", "bad", "/%", thrown}}, false},
		{"two cookies behind one address", []batch{{100, "1.1.1.1", "good%", "/", ok}, {9, "1.1.1.1", "bad%", "/", thrown}}, true},
		{"only one client asks, for one thing", []batch{{100, "1.1.1.1", "", "/", ok}, {90, "1.1.1.1", "", "/bad", thrown}}, false},
		{"only one client asks, for two things", []batch{{100, "1.1.1.1", "", "/", ok}, {9, "1.1.1.1", "", "/bad%", thrown}}, true},
		{"errors below one in a hundred", []batch{{900, "1.1.1.%", "", "/", ok}, {8, "2.2.2.%", "", "/", thrown}}, false},
		{"three timeouts of one client", []batch{{100, "1.1.1.%", "", "/", ok}, {3, "2.2.2.2", "", "/", late}}, true},
		{"two timeouts", []batch{{100, "1.1.1.%", "", "/", ok}, {2, "2.2.2.%", "", "/", late}}, false},
		{"no runtime came free", []batch{{100, "1.1.1.%", "", "/", ok}, {90, "2.2.2.%", "", "/", busy}}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			trial := newProbation(ProbationRules{ErrorRate: 0.01, MinErrors: 5, Window: 30 * time.Second}, time.Now())
			got := false
			for _, b := range c.calls {
				for i := range b.times {
					got = trial.observe(clientOf(b.request(i)), inputOf(b.request(i)), scripting.Decision{Outcome: b.outcome, Err: errors.New("why")}) || got
				}
			}
			if got != c.want {
				t.Errorf("rolled back: %v, want %v: %v", got, c.want, trial.reason())
			}
		})
	}
}

func TestProbationEndsAfterItsTimeAndItsCalls(t *testing.T) {
	began := time.Now()
	trial := newProbation(ProbationRules{ErrorRate: 0.01, MinErrors: 5, Window: 30 * time.Second}, began)
	later := began.Add(time.Minute)
	for range probationCalls - 1 {
		trial.observe(0, 0, scripting.Decision{})
	}
	if trial.isOver(later) {
		t.Error("it is over before its calls")
	}
	trial.observe(0, 0, scripting.Decision{})
	if trial.isOver(began.Add(29 * time.Second)) {
		t.Error("it is over before its time")
	}
	if !trial.isOver(later) {
		t.Error("it is not over")
	}
}
