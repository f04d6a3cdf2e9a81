package routing

import (
	"context"
	"fmt"
	"reflect"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/config"
	"outrider/sidecar/jwt"
	"outrider/sidecar/telemetry"
)

// Tokens verify the bearer tokens of requests, by the names in the configuration.
type Tokens map[string]*token

// token is a kind of bearer token with its issuer's keys. It stays the same object while its
// configuration does.
type token struct {
	*jwt.Verifier
	config          config.Token
	stop            context.CancelFunc // nil before start
	fetched, failed atomic.Uint64      // attempts to read the keys
}

func tokenNames(c *config.Config) []string {
	var names []string
	for _, t := range c.Tokens {
		names = append(names, t.Name)
	}
	return names
}

// NewTokens creates the tokens of a configuration. It reuses the current ones that have not changed.
func (rs *Routes) NewTokens(c *config.Config) (Tokens, error) {
	before, next := *rs.tokens.Load(), make(Tokens)
	for _, tc := range c.Tokens {
		if old := before[tc.Name]; old != nil && reflect.DeepEqual(old.config, tc) {
			next[tc.Name] = old
			continue
		}
		t := &token{config: tc}
		verifier, err := jwt.New(jwt.Options{Issuer: tc.Issuer, Audience: tc.Audience, Keys: tc.Keys, OnFetch: func(err error) { rs.keysFetched(t, err) }})
		if err != nil {
			return nil, fmt.Errorf("tokens.%s: %w", tc.Name, err)
		}
		t.Verifier = verifier
		next[tc.Name] = t
	}
	return next, nil
}

// UseTokens replaces the tokens. Those that are no longer configured stop fetching keys.
func (rs *Routes) UseTokens(next Tokens) {
	for name, t := range *rs.tokens.Swap(&next) {
		if next[name] != t && t.stop != nil {
			t.stop()
		}
	}
}

// FetchKeys begins to fetch the keys of tokens that do not do that yet.
func (rs *Routes) FetchKeys(ctx context.Context) {
	for _, t := range *rs.tokens.Load() {
		if t.stop != nil {
			continue
		}
		ctx, stop := context.WithCancel(ctx)
		t.stop = stop
		rs.options.Go(func() { t.Run(ctx) })
	}
}

func (rs *Routes) keysFetched(t *token, err error) {
	if err == nil {
		t.fetched.Add(1)
		return
	}
	t.failed.Add(1)
	rs.warnings.Warn("keys "+t.config.Name, logrus.Fields{"token": t.config.Name, "keys": t.config.Keys, logrus.ErrorKey: err},
		"cannot fetch an issuer's keys; the known keys stay in use")
}

// verifyToken implements scripting.Options.VerifyToken.
func (rs *Routes) verifyToken(name, authorization string) (claims string) {
	all := rs.tokens.Load()
	if (*all)[name] == nil {
		return ""
	}
	claims, _ = (*all)[name].Verify(authorization)
	return claims
}

func (rs *Routes) tokenCounts() (all []telemetry.Tokens) {
	for name, t := range *rs.tokens.Load() {
		n := telemetry.Tokens{Name: name, Results: make(map[string]uint64), Fetched: t.fetched.Load(), Failed: t.failed.Load()}
		for r := range jwt.Result(jwt.Results) {
			n.Results[r.String()] = t.Count(r)
		}
		all = append(all, n)
	}
	return all
}
