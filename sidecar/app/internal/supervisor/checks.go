package supervisor

import (
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"outrider/sidecar/cause"
	"outrider/sidecar/proxy"
)

// ownChecks answers health checks while the app is asleep, as the app did last.
type ownChecks struct {
	paths []string // see app.checks

	mu    sync.Mutex                  // guards the fields below
	known map[ownCheck]*proxy.Respond // nil until the app was asked before it was stopped
	asked time.Time
	pause time.Duration // from then until a failed check wakes the app
}

// ownCheck identifies a health check. It has no credentials: the answer may go to anyone.
type ownCheck struct{ method, host, target, agent string }

// maxOwnChecks limits the number of different health checks that are remembered.
const maxOwnChecks = 16

const sidecarAgent = "outrider-check"

// recognises reports whether a request is a health check.
func (c *ownChecks) recognises(r *proxy.Request) bool {
	return r.DeclaresHealthCheck() || slices.Contains(c.paths, r.Path())
}

func identifyCheck(r *proxy.Request) ownCheck {
	target := r.Path()
	if query := r.RawQuery(); query != "" {
		target += "?" + query
	}
	agent, _ := r.Header("user-agent")
	host, _ := r.Header("host")
	return ownCheck{r.Method(), host, target, agent}
}

func isFromSidecar(r *proxy.Request) bool {
	agent, _ := r.Header("user-agent")
	return strings.HasPrefix(agent, sidecarAgent)
}

// remember notes a health check, so that the app can be asked for its answer before it is stopped.
// It returns the last answer, if there is one, and false if the check cannot be remembered.
func (c *ownChecks) remember(r *proxy.Request) (last *proxy.Respond, remembered bool) {
	check := identifyCheck(r)
	if check.method != http.MethodGet && check.method != http.MethodHead {
		return nil, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if last, known := c.known[check]; known || len(c.known) >= maxOwnChecks {
		return last, known
	}
	if c.known == nil {
		c.known = make(map[ownCheck]*proxy.Respond)
	}
	c.known[check] = nil
	return nil, true
}

func isFailure(answer *proxy.Respond) bool { return answer.Status >= http.StatusBadRequest }

// The time for which an app sleeps although it has failed a check. It doubles while checks fail.
const firstRecheck, maxRecheck = time.Second, time.Minute

func (c *ownChecks) isRecheckDue() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.asked) >= c.pause
}

// defaultAnswer returns a response which says that all is well.
func defaultAnswer(r *proxy.Request) *proxy.Respond {
	if r.Path() == proxy.GRPCHealthPath {
		return grpcServing()
	}
	return &proxy.Respond{Status: http.StatusOK}
}

// grpcServing is the response to a health check by gRPC: a message of two bytes that says SERVING
// (https://github.com/grpc/grpc/blob/master/doc/health-checking.md).
func grpcServing() *proxy.Respond {
	return &proxy.Respond{
		Status: http.StatusOK, Header: [][2]string{{"Content-Type", "application/grpc"}},
		Body: "\x00\x00\x00\x00\x02\x08\x01", Trailer: [][2]string{{"grpc-status", "0"}},
	}
}

// Limits for asking the app.
const (
	checkAnswerTime = 10 * time.Second
	maxCheckAnswer  = 64 << 10
)

// ask sends the remembered health checks to the app and keeps its answers.
func (c *ownChecks) ask(ctx context.Context, s *Supervisor) {
	c.mu.Lock()
	var checks []ownCheck
	for check := range c.known {
		checks = append(checks, check)
	}
	c.mu.Unlock()
	client := &http.Client{Timeout: checkAnswerTime, Transport: s.transport(),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	defer client.CloseIdleConnections()
	answers, failed := make(map[ownCheck]*proxy.Respond), false
	for _, check := range checks {
		last, err := check.send(ctx, client)
		if err != nil && !cause.Timeout(err) && s.check(ctx) == nil {
			last = &proxy.Respond{Status: http.StatusOK} // it does not speak plain HTTP/1.1
		} else if err != nil {
			last = &proxy.Respond{Status: http.StatusServiceUnavailable, Body: "the app did not answer this check before it was put to sleep\n"}
		}
		answers[check], failed = last, failed || isFailure(last)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.Copy(c.known, answers)
	c.asked, c.pause = time.Now(), min(max(2*c.pause, firstRecheck), maxRecheck)
	if !failed {
		c.pause = 0
	}
}

// transport returns a transport that connects to the app, whatever the URL.
func (s *Supervisor) transport() *http.Transport {
	t := &http.Transport{DisableCompression: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return s.dial(ctx) }}
	t.TLSClientConfig = s.options.Cluster().Policy().TLS
	return t
}

func (k ownCheck) send(ctx context.Context, client *http.Client) (*proxy.Respond, error) {
	scheme := "http://"
	if client.Transport.(*http.Transport).TLSClientConfig != nil {
		scheme = "https://"
	}
	request, err := http.NewRequestWithContext(ctx, k.method, scheme+"app"+k.target, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Host = k.host
	request.Header.Set("User-Agent", k.agent)
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxCheckAnswer))
	if err != nil {
		return nil, err
	}
	last := &proxy.Respond{Status: response.StatusCode, Body: string(body)}
	for _, name := range []string{"Content-Type", "Content-Encoding"} {
		if value := response.Header.Get(name); value != "" {
			last.Header = append(last.Header, [2]string{name, value})
		}
	}
	return last, nil
}
