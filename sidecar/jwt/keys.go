package jwt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/json"
)

const (
	refreshInterval = 5 * time.Minute  // of keys from a URL
	fileInterval    = 10 * time.Second // of keys from a file
	retryInterval   = 10 * time.Second // after a failure, and between two lookups for unknown keys
	fetchTimeout    = 5 * time.Second
	maxKeySet       = 1 << 20 // bytes
	maxKeys         = 20      // more are ignored, since a token without a key id may cost one check for each
	maxWaiting      = 256     // requests that wait for keys; for others an unknown key is not valid
)

// A keySource holds the keys of an issuer. It keeps the last ones while new ones cannot be read.
type keySource struct {
	options Options
	client  http.Client
	keys    atomic.Pointer[[]jose.JSONWebKey]
	waiting atomic.Int64
	wake    chan struct{} // asks Run for a lookup

	mu     sync.Mutex    // guards the fields below
	lookup chan struct{} // closed at the end of the lookup that is due or running; nil if there is none
	asked  time.Time     // when a lookup for an unknown key was last asked for
}

func newKeySource(o Options) *keySource {
	k := &keySource{options: o, wake: make(chan struct{}, 1)}
	k.keys.Store(new([]jose.JSONWebKey))
	k.client = http.Client{Timeout: fetchTimeout, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}, CheckRedirect: checkRedirect}
	if k.isURL() {
		k.lookup = make(chan struct{}) // the first requests wait for the first lookup
	}
	return k
}

func (k *keySource) isURL() bool {
	return strings.HasPrefix(k.options.Keys, "https://") || strings.HasPrefix(k.options.Keys, "http://")
}

var errRedirect = errors.New("a redirect from https to http is not followed")

func checkRedirect(to *http.Request, via []*http.Request) error {
	if via[0].URL.Scheme == "https" && to.URL.Scheme != "https" || len(via) > 3 {
		return errRedirect
	}
	return nil
}

// Run fetches the keys now, regularly, and when a token names an unknown one, until ctx is done.
func (v *Verifier) Run(ctx context.Context) {
	k := v.keys
	next := time.NewTimer(0)
	defer next.Stop()
	defer k.finish()
	for {
		select {
		case <-next.C:
		case <-k.wake:
		case <-ctx.Done():
			return
		}
		k.begin()
		err := k.fetch(ctx)
		if ctx.Err() != nil {
			return
		}
		k.finish()
		if k.options.OnFetch != nil {
			k.options.OnFetch(err)
		}
		switch {
		case err != nil:
			next.Reset(retryInterval)
		case k.isURL():
			next.Reset(refreshInterval)
		default:
			next.Reset(fileInterval)
		}
	}
}

// refresh reads the keys without a context, for a file.
func (k *keySource) refresh() error { return k.fetch(context.Background()) }

// fetch replaces the keys, unless that fails.
func (k *keySource) fetch(ctx context.Context) error {
	text, err := k.read(ctx)
	if err != nil {
		return fmt.Errorf("keys of %s: %w", k.options.Issuer, err)
	}
	keys, err := parseKeys(text)
	if err != nil {
		return fmt.Errorf("keys of %s: %s: %w", k.options.Issuer, k.options.Keys, err)
	}
	k.keys.Store(&keys)
	return nil
}

func (k *keySource) read(ctx context.Context) ([]byte, error) {
	if !k.isURL() {
		file, err := os.Open(k.options.Keys)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }()
		return readLimited(file)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, k.options.Keys, http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := k.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responded with %s", k.options.Keys, response.Status)
	}
	return readLimited(response.Body)
}

func readLimited(from io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(from, maxKeySet+1))
	if err == nil && len(text) > maxKeySet {
		err = fmt.Errorf("the key set is larger than %d bytes", maxKeySet)
	}
	return text, err
}

// parseKeys returns the public keys for signatures in a JSON Web Key Set (RFC 7517). Keys of unknown
// types are left out, as the RFC asks for.
func parseKeys(text []byte) ([]jose.JSONWebKey, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(text, &set); err != nil {
		return nil, fmt.Errorf("not a JSON Web Key Set: %w", err)
	}
	var keys []jose.JSONWebKey
	for _, one := range set.Keys {
		var key jose.JSONWebKey
		if json.Unmarshal(one, &key) == nil && key.Valid() && key.IsPublic() && key.Use != "enc" && len(keys) < maxKeys {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("the JSON Web Key Set has no public signing key")
	}
	return keys, nil
}

// find returns the keys that may have signed a token. If there are none, it waits for a lookup.
func (k *keySource) find(id, algorithm string) []jose.JSONWebKey {
	keys := k.known(id, algorithm)
	if len(keys) > 0 || !k.await() {
		return keys
	}
	return k.known(id, algorithm)
}

// known returns the keys with this id. A token without an id may be signed by any.
func (k *keySource) known(id, algorithm string) (found []jose.JSONWebKey) {
	for _, key := range *k.keys.Load() {
		if (id == "" || key.KeyID == id) && (key.Algorithm == "" || key.Algorithm == algorithm) {
			found = append(found, key)
		}
	}
	return found
}

// await waits for the end of a lookup that all requests share. It reports false if there is none: the last
// one was just now, or too many requests wait.
func (k *keySource) await() bool {
	defer k.waiting.Add(-1)
	if k.waiting.Add(1) > maxWaiting {
		return false
	}
	ended := k.wanted()
	if ended == nil {
		return false
	}
	limit := time.NewTimer(fetchTimeout)
	defer limit.Stop()
	select {
	case <-ended:
		return true
	case <-limit.C:
		return false
	}
}

// wanted returns a channel that is closed at the end of the current lookup, or of a new one unless the last
// one for an unknown key was just now; then it returns nil.
func (k *keySource) wanted() <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lookup == nil && time.Since(k.asked) >= retryInterval {
		k.lookup, k.asked = make(chan struct{}), time.Now()
		select {
		case k.wake <- struct{}{}:
		default:
		}
	}
	return k.lookup
}

// begin begins a lookup, for which requests may have asked.
func (k *keySource) begin() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lookup == nil {
		k.lookup = make(chan struct{})
	}
	select {
	case <-k.wake:
	default:
	}
}

// finish ends the current lookup.
func (k *keySource) finish() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lookup != nil {
		close(k.lookup)
		k.lookup = nil
	}
}
