//go:build integration

package compose_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"
)

// answer is the result of one request.
type answer struct {
	sent   time.Time
	took   time.Duration
	status int    // 0 when there was no whole answer
	app    string // the app that sent it; "" for responses of the sidecar itself
	why    string // its Proxy-Status
	told   string // its X-Outrider-Explain; "" without the token
	url    string
	body   string
	err    error
}

func (a answer) String() string {
	return fmt.Sprintf("sent %s took %v status %d app %q why %q err %v body %.200q",
		a.sent.Format("15:04:05.000"), a.took.Round(time.Millisecond), a.status, a.app, a.why, a.err, a.body)
}

func (a answer) fine() bool { return a.err == nil && a.status == http.StatusOK }

// explain is the response field in which a sidecar explains a request to clients that
// have the token.
const explain = "X-Outrider-Explain"

const requestTimeout = 40 * time.Second // longer than whatever a sidecar waits for

// ask sends one GET over a new connection.
func ask(url string) answer { return sendOnce(http.MethodGet, url) }

// sendOnce sends one request over a new connection, so the client does not repeat it.
func sendOnce(method, url string) answer {
	return send(&http.Client{Timeout: requestTimeout, Transport: &http.Transport{DisableKeepAlives: true}}, method, url, "")
}

// send sends one request. With the operators' token, the sidecar explains its response.
func send(client *http.Client, method, url, token string) answer {
	a := answer{sent: time.Now(), url: url}
	request, err := http.NewRequest(method, url, http.NoBody)
	if err != nil {
		a.err = err
		return a
	}
	if token != "" {
		request.Header.Set(explain, token)
	}
	response, err := client.Do(request)
	if err != nil {
		a.took, a.err = time.Since(a.sent), err
		return a
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	a.took, a.body = time.Since(a.sent), string(body)
	a.app, a.why = response.Header.Get("App"), response.Header.Get("Proxy-Status")
	a.told = response.Header.Get(explain)
	if err != nil {
		a.err = fmt.Errorf("%s, but the body: %w", response.Status, err)
		return a
	}
	a.status = response.StatusCode
	return a
}

// load sends requests until stop, and keeps every result.
type load struct {
	t       *testing.T
	token   string // of operators
	client  *http.Client
	ended   chan struct{} // closed to end it
	senders sync.WaitGroup

	mu      sync.Mutex // guards answers
	answers []answer
}

func (s *shop) newLoad() *load {
	s.t.Helper()
	transport := &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: 2 * time.Second}
	l := &load{t: s.t, token: s.adminToken(), client: &http.Client{Timeout: requestTimeout, Transport: transport}, ended: make(chan struct{})}
	s.t.Cleanup(func() { l.stop() })
	return l
}

// startLoad sends perSecond requests a second to the urls in turn, whatever happens to earlier ones.
func (s *shop) startLoad(perSecond int, urls ...string) *load {
	s.t.Helper()
	l := s.newLoad()
	l.repeat(perSecond, func(i int) {
		l.senders.Go(func() { l.send(urls[i%len(urls)]) })
	})
	return l
}

// startSequentialClients starts a client for each sidecar that sends one request for cluster two
// after the other. Together they send at most perSecond requests a second.
func (s *shop) startSequentialClients(perSecond int) *load {
	s.t.Helper()
	l := s.newLoad()
	for _, pair := range pairs {
		url := s.at(pair, "/")
		l.repeat(perSecond/len(pairs), func(int) { l.send(url) })
	}
	return l
}

// repeat starts a goroutine that calls do up to perSecond times a second, until the load ends.
func (l *load) repeat(perSecond int, do func(i int)) {
	l.senders.Go(func() {
		tick := time.NewTicker(time.Second / time.Duration(perSecond))
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-tick.C:
				do(i)
			case <-l.ended:
				return
			}
		}
	})
}

func (l *load) send(url string) { l.add(send(l.client, http.MethodGet, url, l.token)) }

func (l *load) add(a answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.answers = append(l.answers, a)
}

// soFar returns the results until now.
func (l *load) soFar() record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return record(slices.Clone(l.answers))
}

// stop ends the load and returns all results.
func (l *load) stop() record {
	select {
	case <-l.ended:
	default:
		close(l.ended)
	}
	l.senders.Wait()
	l.client.CloseIdleConnections()
	return l.soFar()
}

// count returns the number of results until now.
func (l *load) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.answers)
}

// awaitMore waits for n more results.
func (l *load) awaitMore(s *shop, n int) {
	l.t.Helper()
	want := l.count() + n
	s.eventually(fmt.Sprintf("%d more answers", n), func() bool { return l.count() >= want })
}

// record is a list of results.
type record []answer

// since returns the requests that were sent at a time or later.
func (r record) since(t time.Time) record {
	return slices.DeleteFunc(slices.Clone(r), func(a answer) bool { return a.sent.Before(t) })
}

// until returns the requests that had ended before a time.
func (r record) until(t time.Time) record {
	return slices.DeleteFunc(slices.Clone(r), func(a answer) bool { return !a.sent.Add(a.took).Before(t) })
}

func (r record) failed() record {
	return slices.DeleteFunc(slices.Clone(r), answer.fine)
}

// shares returns the number of responses of each app.
func (r record) shares() map[string]int {
	shares := map[string]int{}
	for _, a := range r {
		shares[a.app]++
	}
	return shares
}

func (r record) worst() time.Duration {
	var worst time.Duration
	for _, a := range r {
		worst = max(worst, a.took)
	}
	return worst
}

// from returns the responses of an app.
func (r record) from(app string) record {
	return slices.DeleteFunc(slices.Clone(r), func(a answer) bool { return a.app != app })
}

// expectFine expects that no request failed, and that there were enough to tell.
func (r record) expectFine(t *testing.T, least int) {
	t.Helper()
	if len(r) < least {
		t.Errorf("only %d requests were answered, want %d to tell anything", len(r), least)
	}
	failed := r.failed()
	if len(failed) == 0 {
		return
	}
	t.Errorf("%d of %d requests failed; the first:", len(failed), len(r))
	for _, a := range failed[:min(10, len(failed))] {
		t.Error(a)
	}
}

// expectShares expects responses of these apps only, each with the same share give or
// take a few requests.
func (r record) expectShares(t *testing.T, few int, apps ...string) {
	t.Helper()
	shares := r.shares()
	for _, app := range apps {
		if want := len(r) / len(apps); shares[app] < want-few || shares[app] > want+few {
			t.Errorf("%s gave %d of %d answers, want %d: %v", app, shares[app], len(r), want, shares)
		}
		delete(shares, app)
	}
	if len(shares) > 0 {
		t.Errorf("others answered, too: %v", shares)
	}
}
