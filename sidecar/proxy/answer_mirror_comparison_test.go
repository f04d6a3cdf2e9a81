package proxy_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/internal/wire/bodydiff"
	"outrider/sidecar/proxy"
)

const (
	jsonHead    = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"
	chunkedJSON = jsonHead + "Transfer-Encoding: chunked\r\n\r\n"
)

// comparing returns a sidecar with a backend and a mirror, and a function that waits for the next result.
func comparing(t *testing.T, served, mirrored script, ignore []string, options ...option) (*sidecar, func() proxy.Copied) {
	sc, done := newSidecar(t, append(options, to(newUpstream(t, served)))...), make(chan proxy.Copied, 100)
	m := mirrorTo(newCluster("mirror", *sc.cluster.Policy(), newUpstream(t, mirrored).addr), func(c *proxy.Copied) { done <- *c })
	m.Ignore = ignore
	sc.reroute(decided{proxy.Decision{Cluster: sc.cluster, Mirror: m}})
	return sc, func() proxy.Copied {
		t.Helper()
		until(t, "the result of the copy", func() bool { return len(done) > 0 })
		return <-done
	}
}

// delayed responds once, and sends the last part after a pause.
func delayed(first string, pause time.Duration, last string) script {
	return func(c *far) {
		c.request()
		c.write(first)
		time.Sleep(pause)
		c.write(last)
	}
}

func TestBodiesOfARequestAndItsCopyAreComparedWhicheverEndsLast(t *testing.T) {
	const order, reordered, other = `{"a":1,"b":2}`, `{"b":2,"a":1}`, `{"a":"1","b":2}`
	whole := func(body string) script { return answers(jsonHead + lengthOf(body)) }
	late := func(body string) script {
		return delayed(chunkedJSON+asChunk(body[:5]), time.Second, asChunk(body[5:])+"0\r\n\r\n")
	}
	large, tooLarge := `"`+strings.Repeat("x", 1<<19)+`"`, strings.Repeat("x", 1<<20+1)
	for name, c := range map[string]struct {
		served, mirrored script
		ignore           []string
		differences      int
		statusOnly       bool
		notCompared      error
	}{
		"same bytes":             {served: whole(order), mirrored: whole(order)},
		"request ends last":      {served: late(order), mirrored: whole(reordered)},
		"copy ends last":         {served: whole(order), mirrored: late(other), differences: 1},
		"until the close":        {served: answers1(jsonHead + "\r\n" + order), mirrored: answers1(jsonHead + "\r\n" + other), differences: 1},
		"no bodies":              {served: answers("HTTP/1.1 204 No Content\r\n\r\n"), mirrored: answers("HTTP/1.1 204 No Content\r\n\r\n")},
		"large enough to splice": {served: whole(large), mirrored: whole(strings.Replace(large, `x"`, `y"`, 1)), differences: 1},
		"ignored field":          {served: whole(order), mirrored: whole(other), ignore: []string{"a"}},
		"ignored body":           {served: whole(tooLarge), mirrored: whole(other), ignore: []string{"*"}, statusOnly: true},
		"both too large":         {served: whole(tooLarge), mirrored: whole(tooLarge), notCompared: bodydiff.ErrTooLarge},
		"copy grows too large":   {served: whole(order), mirrored: late(tooLarge), notCompared: bodydiff.ErrTooLarge},
		"copy breaks off":        {served: whole(order), mirrored: answers1(chunkedJSON + asChunk(order)), notCompared: bodydiff.ErrIncomplete},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc, result := comparing(t, c.served, c.mirrored, c.ignore)
				sc.ask(t, getRoot)
				got := result()
				if got.Result != proxy.SameStatus || len(got.Differences) != c.differences || got.StatusOnly != c.statusOnly || !errors.Is(got.NotCompared, c.notCompared) {
					t.Errorf("result %d, %d differences, status only: %t, not compared: %v", got.Result, len(got.Differences), got.StatusOnly, got.NotCompared)
				}
			})
		})
	}
}

func TestClientGetsEachPieceAtOnceWhileItsBodyIsCollected(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		sc, result := comparing(t, delayed(chunkedJSON+asChunk("[1,"), time.Second, asChunk("2]")+"0\r\n\r\n"), delayed(jsonHead, 9*time.Second, lengthOf("[1,2]")), nil)
		began, c := time.Now(), dialRaw(t, sc.addr).send(getRoot)
		c.head()
		c.expect(asChunk("[1,"))
		expectElapsed(t, began, 0, 100*time.Millisecond)
		c.expect(asChunk("2]") + "0\r\n\r\n")
		expectElapsed(t, began, time.Second, 100*time.Millisecond)
		if got := result(); got.Result != proxy.SameStatus || got.NotCompared != nil || got.Differences != nil {
			t.Errorf("got %+v", got)
		}
	})
}

func TestEventStreamIsComparedByItsStatusWhileItIsOpen(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		endless := func(c *far) {
			c.request()
			c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\ndata: 1\n\n")
			_ = c.awaitClose()
		}
		sc, result := comparing(t, endless, endless, nil)
		began := time.Now()
		dialRaw(t, sc.addr).send(getRoot).head()
		if got := result(); got.Result != proxy.SameStatus || !got.StatusOnly {
			t.Errorf("got %+v", got)
		}
		expectElapsed(t, began, 0, time.Second)
	})
}

func TestBodiesBeyondTheSpareMemoryAreNotComparedAndTheirMemoryReturns(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		response := jsonHead + lengthOf(strings.Repeat("x", 300<<10))
		slow := func(c *far) {
			for c.request() != nil {
				time.Sleep(time.Second)
				c.write(response)
			}
		}
		const requests = 20
		sc, result := comparing(t, answers(response), slow, nil, withMemory(16<<20))
		c := dialRaw(t, sc.addr)
		for range requests {
			if a := c.send(getRoot).response(); len(a.body) != 300<<10 {
				t.Fatalf("the client got %d with %d bytes", a.StatusCode, len(a.body))
			}
		}
		refused := 0
		for range requests {
			if errors.Is(result().NotCompared, bodydiff.ErrNoMemory) {
				refused++
			}
		}
		if c.send(getRoot).response(); refused < requests-4<<20/(300<<10) || result().NotCompared != nil {
			t.Errorf("%d were not compared, or the next one was not either", refused)
		}
	})
}
