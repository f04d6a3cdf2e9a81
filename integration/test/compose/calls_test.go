//go:build integration

package compose_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// call is a request to the example with several services.
type call struct {
	answer
	id   string // its X-Request-Id
	post bool
}

// sendCall sends a GET, or a POST if there is a body. The response has to have the body's checksum.
func sendCall(url string, body []byte) call {
	c := call{sent: time.Now(), url: url, post: body != nil}
	client := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{DisableKeepAlives: true}} // so it repeats nothing
	var response *http.Response
	if c.post {
		response, c.err = client.Post(url, "application/octet-stream", bytes.NewReader(body))
	} else {
		response, c.err = client.Get(url)
	}
	if c.err == nil {
		defer func() { _ = response.Body.Close() }()
		var text []byte
		text, c.err = io.ReadAll(response.Body)
		c.status, c.id, c.body = response.StatusCode, response.Header.Get("X-Request-Id"), string(text)
	}
	if sum := fmt.Sprintf("checksum %08x", crc32.ChecksumIEEE(body)); c.fine() && !strings.Contains(c.body, sum) {
		c.err = fmt.Errorf("the response lacks %s", sum)
	}
	c.took = time.Since(c.sent)
	return c
}

// calls sends GETs, and POSTs of up to 1 MiB, from several clients.
type calls struct {
	t    *testing.T
	stop func() // waits for the last response, and checks it

	mu      sync.Mutex // guards the following
	all     []call
	checked int          // the number of calls that have been checked
	kill    [2]time.Time // calls in progress between these times may fail
}

func startCalls(t *testing.T, base string) *calls {
	t.Helper()
	c := &calls{t: t}
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	c.stop = sync.OnceFunc(func() {
		cancel()
		clients.Wait()
		c.check("at the end")
	})
	t.Cleanup(c.stop)
	content := make([]byte, 1<<20)
	_, _ = rand.Read(content)
	bodies := [][]byte{nil, content[:100], nil, content[:70_000], nil, content[:0], content}
	for client := range 4 {
		clients.Go(func() {
			tick := time.NewTicker(50 * time.Millisecond)
			defer tick.Stop()
			for i := client; ctx.Err() == nil; i++ {
				result := sendCall(fmt.Sprintf("%s/%d-%d", base, client, i), bodies[i%len(bodies)])
				c.mu.Lock()
				c.all = append(c.all, result)
				c.mu.Unlock()
				<-tick.C
			}
		})
	}
	return c
}

// awaitReplicas waits for more calls, until their responses have named all the replicas. It then checks all calls so far.
func (c *calls) awaitReplicas(when string, replicas []string) {
	c.t.Helper()
	const least = 40
	start := time.Now()
	unseen := slices.Clone(replicas)
	seen := soon(func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		count := 0
		for _, one := range c.all[c.checked:] {
			if one.sent.After(start) && one.fine() {
				count++
				unseen = slices.DeleteFunc(unseen, func(id string) bool { return strings.Contains(one.body, id) })
			}
		}
		return count >= least && len(unseen) == 0
	})
	if c.check(when); !seen {
		c.t.Fatalf("%s: too few calls succeed, or none reaches %s", when, unseen)
	}
}

func (c *calls) whileKilling(kill func()) {
	start := time.Now()
	kill()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kill = [2]time.Time{start, time.Now()}
}

// check reports the calls that have failed since the last check.
func (c *calls) check(when string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	var longest time.Duration
	failed := 0
	for _, one := range c.all[c.checked:] {
		longest = max(longest, one.took)
		if one.fine() {
			continue
		}
		failed++
		if inProgress := one.sent.Before(c.kill[1]) && one.sent.Add(one.took).After(c.kill[0]); !inProgress && failed <= 10 {
			c.t.Errorf("%s: %s (POST: %v): %v", when, one.url, one.post, one.answer)
		}
	}
	c.t.Logf("%s: %d calls, %d failed, the longest took %v", when, len(c.all)-c.checked, failed, longest.Round(time.Millisecond))
	c.checked = len(c.all)
}

// posts returns the paths of all POSTs, and whether each succeeded.
func (c *calls) posts() map[string]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	paths := map[string]bool{}
	for _, one := range c.all {
		if one.post {
			paths[one.url[strings.LastIndex(one.url, "/"):]] = one.fine()
		}
	}
	return paths
}
