package admin

import (
	"bytes"
	"context"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"syscall"
	"time"
)

const (
	statusTimeout    = 10 * time.Second
	decisionsTimeout = 10 * time.Minute

	maxResponse = 64 << 20 // bytes, except for recorded decisions
)

// Client sends requests to the admin listener of a running sidecar.
type Client struct {
	Address string // host:port of admin.listen; an empty or unspecified host means this machine
	Token   string // empty: none is sent
}

// Status returns the status of the sidecar. It waits for at most ten seconds.
func (c Client) Status(ctx context.Context) (Status, error) {
	var status Status
	err := c.do(ctx, call{method: http.MethodGet, path: "/status", timeout: statusTimeout}, &status)
	return status, err
}

// RefusesToken reports whether the sidecar says that Token is not its admin token; false if it does not respond.
func (c Client) RefusesToken(ctx context.Context) bool {
	address, err := dialAddress(c.Address)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	response, err := c.send(ctx, call{method: http.MethodGet, path: "/script"}, address) // it always needs the token, and changes nothing
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusTooManyRequests
}

// Reload makes the sidecar load the configuration and the script again. The error contains the
// reason if the sidecar refuses; the active configuration then stays in use.
func (c Client) Reload(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/reload", timeout: writeTimeout}, new(reloadResponse))
}

// ForceReload is Reload even if script and configuration do not agree.
func (c Client) ForceReload(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/reload?force=true", timeout: writeTimeout}, new(reloadResponse))
}

// Refresh is Reload, but a script that was rolled back stays inactive, and a staggered one waits.
func (c Client) Refresh(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodPost, path: "/refresh", timeout: writeTimeout}, new(reloadResponse))
}

// Rollback makes the sidecar activate an earlier version of the script, and returns the active
// one. An empty version selects the previous one. The error contains the reason if this is
// impossible.
func (c Client) Rollback(ctx context.Context, version string) (ScriptStatus, error) {
	var answer struct {
		Script ScriptStatus `json:"script"`
	}
	query := ""
	if version != "" {
		query = "?version=" + url.QueryEscape(version)
	}
	err := c.do(ctx, call{method: http.MethodPost, path: "/rollback" + query, timeout: writeTimeout}, &answer)
	return answer.Script, err
}

// Config returns the keys of the active configuration.
func (c Client) Config(ctx context.Context) (ConfigText, error) {
	var text ConfigText
	err := c.do(ctx, call{method: http.MethodGet, path: "/config", timeout: statusTimeout}, &text)
	return text, err
}

// Peers returns the status of the sidecar's peers.
func (c Client) Peers(ctx context.Context) (PeersStatus, error) {
	var s PeersStatus
	err := c.do(ctx, call{method: http.MethodGet, path: "/peers", timeout: statusTimeout}, &s)
	return s, err
}

// Health returns the health of every backend, as seen by each sidecar.
func (c Client) Health(ctx context.Context) (HealthStatus, error) {
	var s HealthStatus
	err := c.do(ctx, call{method: http.MethodGet, path: "/health", timeout: statusTimeout}, &s)
	return s, err
}

// Drain makes the sidecar move clients and peers away from its app; with undo it ends that.
func (c Client) Drain(ctx context.Context, undo bool) (DrainStatus, error) {
	path := "/drain"
	if undo {
		path = "/undrain"
	}
	var s DrainStatus
	err := c.do(ctx, call{method: http.MethodPost, path: path, timeout: statusTimeout}, &s)
	return s, err
}

// Invite returns a link to the dashboard that signs in one browser, once, within an hour.
func (c Client) Invite(ctx context.Context) (link string, err error) {
	var i Invitation
	if err := c.do(ctx, call{method: http.MethodPost, path: "/invite", timeout: statusTimeout}, &i); err != nil {
		return "", err
	}
	return Link(c.Address, i.Word)
}

// Link returns the URL of the dashboard for a browser on this machine; word is a one-time code
// from [Sessions]. The part after # is not sent to any server until the page submits it.
func Link(address, word string) (string, error) {
	at, err := dialAddress(address)
	return "http://" + at + "/#in=" + word, err
}

// Decisions calls read with the recorded decisions of the script as JSON lines: all of them, or that of
// the request with the given id.
func (c Client) Decisions(ctx context.Context, id string, read func(lines io.Reader) error) error {
	path := "/decisions"
	if id != "" {
		path += "?" + url.Values{"id": {id}}.Encode()
	}
	return c.receive(ctx, call{method: http.MethodGet, path: path, timeout: decisionsTimeout}, func(r *response) error { return read(r) })
}

// Explain returns what the sidecar would do with a hypothetical request.
func (c Client) Explain(ctx context.Context, q ExplainRequest) (Explanation, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return Explanation{}, err
	}
	var e Explanation
	err = c.do(ctx, call{method: http.MethodPost, path: "/explain", timeout: statusTimeout, body: body}, &e)
	return e, err
}

// ExplainRecorded returns what happened to the request with the given id.
func (c Client) ExplainRecorded(ctx context.Context, id string) (Explanation, error) {
	var e Explanation
	err := c.do(ctx, call{method: http.MethodGet, path: "/explain?" + url.Values{"id": {id}}.Encode(), timeout: statusTimeout}, &e)
	return e, err
}

type call struct {
	method, path string
	timeout      time.Duration
	body         []byte // JSON; nil: none
	alsoOK       int    // another status whose response is an answer; 0: none
}

// do sends q and decodes the response into answer.
func (c Client) do(ctx context.Context, q call, answer any) error {
	return c.receive(ctx, q, func(r *response) error { return r.decode(answer) })
}

// receive sends q, and calls read unless the response is an error.
func (c Client) receive(ctx context.Context, q call, read func(*response) error) error {
	address, err := dialAddress(c.Address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, q.timeout)
	defer cancel()
	got, err := c.send(ctx, q, address)
	if err != nil {
		return unreachable(address, err)
	}
	defer got.Body.Close()

	r := &response{Response: got, from: address}
	switch got.StatusCode {
	case http.StatusOK, q.alsoOK:
		return read(r)
	case http.StatusUnauthorized:
		return unauthorizedError{r.refusal()}
	}
	return r.refusal()
}

// response is a response whose body is read as it arrives, since a command may share the sidecar's memory limit.
type response struct {
	*http.Response

	from   string
	broken error // why the body cannot be read to its end
}

func (r *response) Read(p []byte) (int, error) {
	n, err := r.Body.Read(p)
	if err != nil && err != io.EOF {
		r.broken = unreachable(r.from, err)
		return n, r.broken
	}
	return n, err
}

func (r *response) decode(into any) error {
	body := &io.LimitedReader{R: r, N: maxResponse + 1}
	switch err := jsonv2.UnmarshalRead(body, into, json.DefaultOptionsV1()); {
	case r.broken != nil:
		return r.broken
	case body.N == 0:
		return fmt.Errorf("the response of %s is larger than %d MiB", r.from, maxResponse>>20)
	case err != nil:
		return r.notOutrider()
	}
	return nil
}

// send uses its own transport, without a proxy or kept connections. It follows no redirect, so
// that the token is not sent elsewhere.
func (c Client) send(ctx context.Context, q call, address string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, q.method, "http://"+address+q.path, bytes.NewReader(q.body))
	if err != nil {
		return nil, err
	}
	if q.body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	if c.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}
	return (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
}

// dialAddress returns the address to reach a listener on this machine.
func dialAddress(address string) (string, error) {
	if address == "" {
		return "", errors.New("the admin listener is off: set admin.listen, for example to 127.0.0.1:6189")
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Errorf("%q is not an address: write host:port, for example 127.0.0.1:6189", address)
	}
	if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
		host = "127.0.0.1" // also for ::, which Go opens for IPv4, too; and many containers have no ::1
	}
	return net.JoinHostPort(host, port), nil
}

// ErrNotRunning is returned when nothing listens on the address.
var ErrNotRunning = errors.New("is outrider running, and is admin.listen the same in this configuration?")

func unreachable(address string, err error) error {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("nothing is listening on %s: %w", address, ErrNotRunning)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%s did not respond in time: %w", address, err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
		return fmt.Errorf("%s closed the connection before the end of its response: is it the admin listener, or is outrider stopping?", address)
	}
	return fmt.Errorf("request to %s: %w", address, err)
}

// ErrRefused is returned when the sidecar has understood a request, and refuses to carry it out.
var ErrRefused = errors.New("refused")

// ErrUnauthorized matches the error for a response with status 401.
var ErrUnauthorized = errors.New("unauthorized")

// unauthorizedError makes an error match ErrUnauthorized, and leaves its text as it is.
type unauthorizedError struct{ error }

func (unauthorizedError) Is(target error) bool { return target == ErrUnauthorized }

// refusal returns the error that the response describes.
func (r *response) refusal() error {
	var refused errorResponse
	switch err := r.decode(&refused); {
	case err != nil:
		return err
	case refused.Text == "":
		return r.notOutrider()
	case r.StatusCode == http.StatusUnprocessableEntity:
		return fmt.Errorf("%w: %s", ErrRefused, refused.Text)
	}
	return fmt.Errorf("%s responded: %s", r.from, refused.Text)
}

func (r *response) notOutrider() error {
	return fmt.Errorf("%s responded with %q, and does not seem to be outrider's admin listener: is admin.listen the same in this configuration?",
		r.from, r.Status)
}
