package combined

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"testing"
)

// invariants hold for every exchange, also for those of bystanders.
var invariants = []struct {
	name  string
	check func(*exchange) error
}{
	{"a backend gets the client's bytes or a visibly broken request", requestIsIntact},
	{"a client gets the backend's bytes or a visibly broken response", responseIsIntact},
	{"a POST arrives at most once at each cluster", postArrivesOnce},
	{"a refused request never arrives", refusedNeverArrives},
	{"a request is forwarded as the working script decides", decisionIsFollowed},
	{"a backend gets the host that the script has checked", hostIsAsChecked},
	{"a response is edited by the decision that it answers", responseIsEdited},
	{"Vary and Cache-Control are added, but not to a bare 304", cacheHeadersAreKept},
	{"max_body and buffer hold for every backend", bodyLimitsHold},
	{"a repeated pass leads only to the app, and is counted", repeatedPassIsCounted},
	{"a request ends as expected", endsAsExpected},
}

func checkInvariants(t *testing.T, x *exchange) {
	for _, invariant := range invariants {
		if err := invariant.check(x); err != nil {
			t.Errorf("violated: %s: %v\n%v", invariant.name, err, x)
		}
	}
}

func requestIsIntact(x *exchange) error {
	for _, a := range x.arrived() {
		if err := a.compare(x.upload.body); err != nil {
			return fmt.Errorf("cluster %s: %w", a.cluster, err)
		}
		served := a.cluster == x.response.cluster() && x.backend.reads == beforeResponding
		if served && !x.disturbed && a.err != nil {
			return fmt.Errorf("cluster %s: it broke although nothing disturbed it: %w", a.cluster, a.err)
		}
	}
	return nil
}

func responseIsIntact(x *exchange) error {
	switch {
	case x.response.cluster() != "" || x.response.status == http.StatusOK:
		return x.response.compare(x.download.body)
	case x.responds && x.response.status == http.StatusAccepted:
		return x.response.compare([]byte(x.inputValue))
	}
	return nil
}

// compare accepts the body that was sent, or a part from its start that ends with an error.
func (r *received) compare(sent []byte) error {
	if !bytes.HasPrefix(sent, r.body) {
		same := 0
		for same < len(sent) && sent[same] == r.body[same] {
			same++
		}
		return fmt.Errorf("the body differs from byte %d", same)
	}
	if r.err == nil && len(r.body) < len(sent) {
		return fmt.Errorf("%d of %d bytes look like the whole body", len(r.body), len(sent))
	}
	return nil
}

func postArrivesOnce(x *exchange) error {
	seen := map[string]bool{}
	for _, a := range x.arrived() {
		if seen[a.cluster] && x.method == http.MethodPost {
			return fmt.Errorf("cluster %s got it again", a.cluster)
		}
		seen[a.cluster] = true
	}
	return nil
}

func refusedNeverArrives(x *exchange) error {
	refused := x.stopped || x.response.status/100 == 4 && (!x.refusedLate || x.response.status != http.StatusRequestEntityTooLarge)
	if arrivals := x.arrived(); refused && len(arrivals) > 0 {
		return fmt.Errorf("cluster %s got it", arrivals[0].cluster)
	}
	return nil
}

func decisionIsFollowed(x *exchange) error {
	for _, a := range x.arrived() {
		switch input := a.header.Get(inputHeader); {
		case a.cluster != cmp.Or(x.divertedTo, x.cluster) && !slices.Contains(x.alsoTo, a.cluster):
			return fmt.Errorf("cluster %s got it", a.cluster)
		case a.method != x.method || a.target != x.backendPath+x.query():
			return fmt.Errorf("cluster %s got another request line", a.cluster)
		case input != x.inputValue:
			return fmt.Errorf("the script has read %q, want %q", input, x.inputValue)
		}
	}
	if input := x.response.header.Get(inputHeader); x.response.cluster() != "" && input != x.inputValue {
		return fmt.Errorf("the response has %s %q, want %q", inputHeader, input, x.inputValue)
	}
	return nil
}

func responseIsEdited(x *exchange) error {
	if got := x.response.header.Get(editedHeader); x.responds && x.response.status == http.StatusAccepted && (got != "") != x.editsResponse {
		return fmt.Errorf("the script's response has %s %q", editedHeader, got)
	}
	var want []string
	if x.editsResponse && !slices.Contains(x.alsoTo, x.response.cluster()) {
		want = []string{strconv.Itoa(x.response.status)}
	}
	if got := x.response.header.Values(editedHeader); x.response.cluster() != "" && !slices.Equal(got, want) {
		return fmt.Errorf("the response has %s %q, want %q", editedHeader, got, want)
	}
	return nil
}

func endsAsExpected(x *exchange) error {
	got := &x.response
	switch {
	case errors.Is(got.err, os.ErrDeadlineExceeded):
		return errors.New("it hangs")
	case got.err != nil && !x.disturbed:
		return fmt.Errorf("it broke although nothing disturbed it: %w", got.err)
	case got.status == x.status || slices.Contains(x.allowed, got.status):
		return nil
	case x.status == http.StatusInternalServerError && bytes.Contains(got.body, []byte("the routing script is busy")): // with calls that loop
		return nil
	case x.disturbed && slices.Contains([]int{0, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}, got.status):
		return nil
	case x.disturbed && !x.stopped && got.status == http.StatusOK: // after a retry
		return nil
	}
	return fmt.Errorf("status %d, want %d", got.status, x.status)
}
