package admin

import (
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/seed"
)

// seen returns requests that began now and a minute ago.
func seen() []TappedRequest {
	now := time.Now()
	return []TappedRequest{
		{Serial: 1, ID: "a", At: now.Add(-time.Minute), Method: "POST", Path: "/charges", Cluster: "orders", Status: 200},
		{Serial: 2, ID: "b", At: now, Method: "POST", Path: "/charge", Cluster: "orders", Status: 503},
		{Serial: 3, ID: "c", At: now, Method: "GET", Path: "/charge/7", Cluster: "shop", Status: 200},
	}
}

func TestRecordedRequestsAreSelectedByEachParameter(t *testing.T) {
	running := Client{Address: serveAPI(t, &far{recorded: seen}), Token: token}
	for query, want := range map[string]string{
		"": "abc", "cluster=orders": "ab", "method=POST": "ab", "path=/charge*": "abc", "path=/charge/*": "c", "path=/charge": "b",
		"status=503": "b", "status=2xx": "ac", "id=c": "c", "since=5s": "bc", "cluster=orders&path=/charge*&since=5s": "b",
		"since=" + url.QueryEscape(time.Now().Add(-30*time.Second).Format(time.RFC3339Nano)): "bc",
		"count=2&cluster=orders": "ab", "count=1%2B&cluster=orders": "ab", "count=0&cluster=none&timeout=1ms": "",
	} {
		values, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}
		s, err := running.Requests(t.Context(), values)
		got := ""
		for _, r := range s.Requests {
			got += r.ID
		}
		if err != nil || got != want || s.Error != "" || s.Others != nil {
			t.Errorf("%q selects %q, want %q: %+v, %v", query, got, want, s, err)
		}
	}
}

func TestAnAssertionReturnsWhenItsRequestsHaveArrived(t *testing.T) {
	var looks atomic.Int64
	running := Client{Address: serveAPI(t, &far{recorded: func() []TappedRequest { return seen()[:min(looks.Add(1), 3)] }}), Token: token}
	s, err := running.Requests(t.Context(), url.Values{"count": {"3"}, "timeout": {"1m"}})
	if err != nil || s.Error != "" || len(s.Requests) != 3 {
		t.Errorf("%+v, %v", s, err)
	}
}

// busySidecar has a request in progress whose cluster is not known, until a time.
type busySidecar struct {
	far
	until time.Time
}

func (b *busySidecar) Evidence(uint64) (Evidence, error) {
	e := Evidence{Finished: slices.Values([]SeenRequest{}), Lost: new(Loss)}
	if time.Now().Before(b.until) {
		e.Unlisted = map[string]int{"": 1}
	}
	return e, nil
}

func TestAnAssertionOfNoneWaitsBrieflyForRequestsInProgress(t *testing.T) {
	for busy, refusal := range map[time.Duration]error{time.Minute + time.Second: nil, time.Hour: errUnlisted} {
		faketime.Test(t, func(t *testing.T) {
			want, _ := parseAssertion("cluster=app&count=0&timeout=1m")
			a := &api{sidecar: &busySidecar{until: time.Now().Add(busy)}}
			s, err := a.await(t.Context(), &tally{want: want, matches: matches{copies: &a.copies}})
			if !errors.Is(err, refusal) || err == nil && s.Error != "" {
				t.Errorf("busy for %v: %+v, %v", busy, s, err)
			}
		})
	}
}

func TestAFailedAssertionListsWhatWasSeen(t *testing.T) {
	address := serveAPI(t, &far{recorded: seen})
	running := Client{Address: address, Token: token}
	for query, want := range map[string]struct {
		words            string
		matching, others int
	}{
		"count=3&cluster=orders&timeout=1ms":     {"within 1ms: 2, expected: 3", 2, 1},
		"count=3%2B&cluster=orders&timeout=1ms":  {"within 1ms: 2, expected: 3+", 2, 1},
		"count=1&cluster=orders&timeout=1m":      {"2, expected: 1", 2, 1}, // without waiting
		"count=0&cluster=shop&timeout=1m":        {"1, expected: 0", 1, 2},
		"count=1&path=/x&timeout=1ms&since=5s":   {"0, expected: 1", 0, 2},
		"count=1&path=/x&timeout=1ms&since=2m0s": {"0, expected: 1", 0, 3},
	} {
		values, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}
		s, err := running.Requests(t.Context(), values)
		if err != nil || !strings.Contains(s.Error, want.words) || len(s.Requests) != want.matching || len(s.Others) != want.others {
			t.Errorf("%s: %+v, %v", query, s, err)
		}
	}
	response, body := ask{path: "/requests?count=9&timeout=1ms", header: [][2]string{bearerOf(token)}}.to(t, address)
	wantRefusal(t, response, body, 404, "3, expected: 9")
}

func TestInvalidParametersOfAnAssertionAreExplained(t *testing.T) {
	s := &far{}
	address := serveAPI(t, s)
	for query, words := range map[string]string{
		"clutser=a": `there is no parameter "clutser"`, "count=many": "is not a number of requests", "count=-1": "is not a number of requests",
		"timeout=2": "is not a duration", "timeout=2h": "up to 1m", "since=yesterday": "neither a duration", "path=charge": "does not begin with a slash",
		"path=/a%3Fb": "has no query",
	} {
		response, body := ask{path: "/requests?" + query, header: [][2]string{bearerOf(token)}}.to(t, address)
		wantRefusal(t, response, body, 400, words)
	}
	response, body := ask{path: "/requests", header: [][2]string{bearerOf(token)}}.to(t, address)
	wantRefusal(t, response, body, 422, "script.record is 0")
	if err := (Client{Address: address, Token: token}).ClearRequests(t.Context()); err != nil || !s.cleared {
		t.Errorf("cleared: %v, %v", s.cleared, err)
	}
}

func TestAPathPatternMatchesLikeARegularExpression(t *testing.T) {
	seed.Check(t, func(t *rapid.T) {
		pattern, path := rapid.StringMatching("[ab/*]{0,8}").Draw(t, "pattern"), rapid.StringMatching("[ab/]{0,8}").Draw(t, "path")
		want := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$").MatchString(path)
		if got := MatchPath(pattern, path); got != want {
			t.Errorf("MatchPath(%q, %q) = %v", pattern, path, got)
		}
	})
}
