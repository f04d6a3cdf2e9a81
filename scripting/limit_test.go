package scripting

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
	"outrider/scripting/internal/call/decision"
)

func TestInvalidLimitsFail(t *testing.T) {
	for limit, want := range map[string]string{
		"'10/s'":                                    "limit is the string",
		"{ rate: 10 }":                              "limit.rate is the number 10; expected a string such as '10/s'",
		"{ key: 'a' }":                              "limit.rate is undefined",
		"{ rate: '10/week' }":                       `limit.rate is the string "10/week"`,
		"{ rate: '1/0min' }":                        "limit.rate is",
		"{ rate: '1/1.5h' }":                        "limit.rate is",
		"{ rate: '1/15' }":                          "limit.rate is",
		"{ rate: '1/32day' }":                       "and 31 days",
		"{ rate: '1/99999999999999999999s' }":       "limit.rate is",
		"[{ rate: '1/s' }, {}]":                     "(at index 1 of the list)",
		"[[{ rate: '1/s' }]]":                       "limit is an array",
		"Array(9).fill({ rate: '1/s' })":            "a list can have at most 8",
		"{ rate: '1/s', respond: { status: 204 } }": "limit.respond.status is 204; expected a whole number from 400 to 599",
		"{ rate: '1/s', respond: { body: {} } }":    "limit.respond.body is an object",
		"{ rate: '1/s', respond: { header: {} } }":  `limit.respond has the unknown key "header"; did you mean "headers"?`,
		"{ rate: '1/s', respond: { headers: { 'Content-Length': 1 } } }": `limit.respond.headers sets "Content-Length"`,
		"{ rate: '1/s', ipv6Prefix: 129 }":                               "limit.ipv6Prefix is the number 129; expected a whole number from 1 to 128",
		"{ rate: '1/s', ipv6Prefix: '/64' }":                             "limit.ipv6Prefix is the string",
		"{ rate: '0/s' }":                                                "limit.rate is",
		"{ rate: '10/s', burst: 0 }":                                     "limit.burst is the number 0",
		"{ rate: '10/s', burst: 1.5 }":                                   "limit.burst is the number 1.5",
		"{ rate: '10/s', key: true }":                                    "limit.key is the boolean true; expected a string or a number",
		"{ rate: '10/s', fleet: 'no' }":                                  "limit.fleet is the string",
		"{ rate: '10/s', keys: 'a' }":                                    `limit has the unknown key "keys"; did you mean "key"?`,
	} {
		s := load(t, "function route() { return { cluster: 'one', limit: "+limit+" }; }")
		if d := s.Route(get("/")); d.Outcome != decision.BadReturn || !strings.Contains(d.Err.Error(), want) {
			t.Errorf("%s: %v %v, want %s", limit, d.Outcome, d.Err, want)
		}
	}
}

func TestInvalidLimitsAreReportedAtLoad(t *testing.T) {
	s := load(t, `function route(req) {
  if (req.path === '/a') return { cluster: 'one', limit: { rate: 10 } };
  if (req.path === '/b') return { cluster: 'one', limit: { rate: '10/week', kee: 'a' } };
  return { cluster: 'one', limit: { key: 'a' } };
}`)
	logged := ""
	for _, e := range s.logs.AllEntries() {
		logged += e.Message + "\n"
	}
	for _, want := range []string{
		"route.js:2:66: returning this fails the request: limit.rate is the number 10", "route.js:3:66: returning this fails the request: limit.rate is the string \"10/week\"",
		`route.js:3:77: returning this fails the request: limit has the unknown key "kee"; did you mean "key"?`, "route.js:4:35: returning this fails the request: limit.rate is undefined",
	} {
		if !strings.Contains(logged, want) {
			t.Errorf("the log lacks %s:\n%s", want, logged)
		}
	}
}

func TestANumberIsTheSameKeyAsItsText(t *testing.T) {
	for key, want := range map[string]string{"42": "42", "'42'": "42", "0": "0", "-0": "0", "1.5": "1.5", "1e21": "1e+21", "NaN": "", "null": ""} {
		s := load(t, "function route() { const key = "+key+"; return { cluster: 'one', hashKey: key, limit: { key, rate: '1/s' } } }")
		if d := s.Route(get("/")); d.Limit == nil || d.Limit.Key != want || d.HashKey != want {
			t.Errorf("%s: %s", key, wholeOf(d))
		}
	}
}

func TestAPeriodIsAMultipleOfItsUnit(t *testing.T) {
	s := load(t, "function route(req) { return { cluster: 'one', limit: [null, { rate: req.headers.rate }, undefined, { rate: '1/s' }] } }")
	units := map[string]time.Duration{"s": time.Second, "min": time.Minute, "h": time.Hour, "day": 24 * time.Hour}
	seed.Check(t, func(t *rapid.T) {
		count, times := rapid.IntRange(1, 1_000_000).Draw(t, "count"), rapid.IntRange(0, 1000).Draw(t, "times")
		unit := rapid.SampledFrom([]string{"s", "min", "h", "day"}).Draw(t, "unit")
		d, period := s.Route(get("/").with("rate", fmt.Sprintf("%d/%d%s", count, times, unit))), time.Duration(times)*units[unit]
		valid := period > 0 && period <= 31*units["day"]
		if d.Outcome.Failed() == valid || valid && (d.Limit.Count != count || d.Limit.Period != period || d.Limit.Next.Rate != "1/s") {
			t.Fatal(wholeOf(d))
		}
	})
}
