package proxy_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/proxyproto"
	"outrider/sidecar/proxy"
)

// inspect returns what a router reads of a request, which reaches no backend.
func inspect[T any](t *testing.T, sc *sidecar, request string, read func(*proxy.Request) T) T {
	result := make(chan T, 1)
	sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
		result <- read(r)
		return proxy.Decision{Respond: &proxy.Respond{Status: 204}}
	}})
	sc.ask(t, request)
	return <-result
}

const keptBody = 1000

// repeatCheck saves a request, and repeats it with a limit of one second.
func repeatCheck(t *testing.T, sc *sidecar, request string) (proxy.KeptResponse, error) {
	saved := inspect(t, sc, request, func(r *proxy.Request) *proxy.SavedCheck { return r.SaveCheck(proxy.Decision{}) })
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	return saved.Repeat(ctx, sc.cluster, keptBody)
}

func TestAKeptResponseIsWholeAndHasNoCookie(t *testing.T) {
	const fields = "Content-Type: text/fine\r\nContent-Encoding: br\r\nLocation: /new\r\nVary: Accept\r\n"
	const head = "HTTP/1.1 302 Found\r\nSet-Cookie: id=secret\r\nX-Token: secret\r\nCache-Control: no-store\r\n" + fields
	for name, c := range map[string]struct{ request, response, body string }{
		"with a length": {getRoot, head + lengthOf("fine"), "fine"},
		"in chunks":     {getRoot, head + "Transfer-Encoding: chunked\r\n\r\n4\r\nfine\r\n0\r\n\r\n", "fine"},
		"after hints":   {getRoot, "HTTP/1.1 103 Early Hints\r\n\r\n" + head + lengthOf("fine"), "fine"},
		"without Host":  {"OPTIONS / HTTP/1.0\r\n\r\n", head + lengthOf("fine"), "fine"},
		"offering h2c":  {"GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n", head + lengthOf("fine"), "fine"},
		"to HEAD":       {"HEAD / HTTP/1.1\r\nHost: a\r\n\r\n", head + "Content-Length: 4\r\n\r\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				app := newUpstream(t, answers(c.response))
				sc := newSidecar(t, to(app))
				kept, err := repeatCheck(t, sc, c.request)
				if err != nil {
					t.Fatal(err)
				}
				sc.reroute(decided{proxy.Decision{Cluster: sc.cluster, Kept: &kept}})
				client := dialRaw(t, sc.addr).send(c.request)
				got := client.head()
				if !strings.Contains(got, " 302 ") || !strings.Contains(got, fields) || !strings.Contains(got, "Content-Length: 4") || strings.Contains(got, "secret") {
					t.Errorf("got %q", got)
				}
				if !strings.Contains(got, "Cache-Control: no-store, private\r\n") {
					t.Errorf("a cache may store %q", got)
				}
				if client.expect(c.body); len(app.requests()) != 1 {
					t.Errorf("the app got %q", app.got())
				}
			})
		})
	}
}

func TestNothingIsKeptOfAResponseThatIsLateBrokenOrTooLarge(t *testing.T) {
	const head = "HTTP/1.1 200 OK\r\n"
	for name, response := range map[string]string{
		"silent": "", "stalled": head + "Content-Length: 9\r\n\r\nfi", "invalid": "hello\r\n\r\n",
		"broken": head + "Transfer-Encoding: chunked\r\n\r\n2\r\nfi\r\nno size\r\n",
		"large":  head + lengthOf(strings.Repeat("x", keptBody+1)), "very large": head + lengthOf(strings.Repeat("x", 9*keptBody)),
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				began := time.Now()
				_, err := repeatCheck(t, newSidecar(t, to(newUpstream(t, answers(response)))), "GET / HTTP/1.0\r\n\r\n")
				if err == nil || errors.Is(err, proxy.ErrTooLargeToKeep) != strings.Contains(name, "large") || time.Since(began) > 1100*time.Millisecond {
					t.Errorf("%v after %v", err, time.Since(began))
				}
			})
		})
	}
}

func TestARepeatedCheckWakesNothing(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))))
		sc.cluster.SetPause(&cluster.Pause{Hold: time.Hour, Wake: func() { t.Error("the app was woken") }})
		if kept, err := repeatCheck(t, sc, getRoot); err == nil {
			t.Errorf("the sidecar's own %d is kept", kept.Status())
		}
	})
}

func TestARepeatedCheckHasItsClientsAddressInTheProxyProtocol(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		app := newUpstream(t, func(c *far) { c.readUntil("\r\n\r\n"); c.write(ok) })
		sc := newSidecar(t, to(app), policy(func(p *cluster.Policy) { p.SendProxy = proxyproto.V1 }))
		if _, err := repeatCheck(t, sc, getRoot); err != nil || !strings.HasPrefix(app.got(), "PROXY TCP4 127.0.0.1 ") {
			t.Errorf("the app got %q, %v", app.got(), err)
		}
	})
}

func TestAFingerprintIgnoresOnlyIDsAndTheOrderAndCaseOfNames(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))))
		of := func(fields string) [sha256.Size]byte {
			return inspect(t, sc, "GET / HTTP/1.1\r\nHost: a\r\n"+strings.ReplaceAll(fields, "|", "\r\n")+"\r\n\r\n", (*proxy.Request).Fingerprint)
		}
		if of("X-Request-Id: 1|Traceparent: 1") != of("X-Request-Id: 2|Traceparent: 2") {
			t.Error("a probe that has passed another sidecar is never the same")
		}
		for fields, same := range map[string]bool{"b: 3|A: 1|a: 2": true, "A: 2|A: 1|B: 3": false, "A: 1, 2|B: 3": false, "A: 1|A: 2|B: 3|C:": false} {
			if (of(fields) == of("A: 1|A: 2|B: 3")) != same {
				t.Errorf("%q: want %t", fields, same)
			}
		}
	})
}
