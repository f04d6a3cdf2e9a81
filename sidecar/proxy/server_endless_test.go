package proxy_test

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

func TestEndStreamsClosesAWebSocketOnBothSidesWithoutAReset(t *testing.T) {
	t.Parallel()
	ended := make(chan error, 1)
	sc, c, _ := tunnelled(t, func(c *far) {
		c.readUntil("ping")
		c.write("pong")
		ended <- c.awaitClose()
	})
	c.send("ping").expect("pong")
	sc.EndStreams()
	c.expectEnd()
	if err := <-ended; err != nil && err != io.EOF { //nolint:errorlint // never wrapped
		t.Errorf("the app has seen %v", err)
	}
}

func TestEndStreamsEndsOnlyTheEventStreamsThatAnswerAVisitorsGET(t *testing.T) {
	fromApp := func(s *setup) { s.fromApp = true }
	for name, row := range map[string]struct {
		request, head string
		options       []option
		ends          bool
	}{
		"an event stream":      {getRoot, eventStreamHead, nil, true},
		"the answer to a POST": {postHello, eventStreamHead, nil, false},
		"a download":           {getRoot, otherStreamHead, nil, false},
		"the app's own call":   {getRoot, eventStreamHead, []option{fromApp}, false},
	} {
		for order, opensLater := range map[string]bool{" that is open": false, " that opens later": true} {
			runRow(t, name+order, true, func(t *testing.T) {
				finish := make(chan struct{})
				up := newUpstream(t, func(c *far) {
					c.request()
					c.write(row.head + asChunk("first"))
					c.await(finish)
					c.write(asChunk("last") + lastChunk)
				})
				sc := newSidecar(t, append(row.options, to(up))...)
				if opensLater {
					sc.EndStreams()
				}
				c := dialRaw(t, sc.addr).send(row.request)
				synctest.Wait()
				sc.EndStreams()
				synctest.Wait()
				close(finish)
				if sc.Drain(); row.ends {
					if rest, _ := c.rest(); strings.Contains(rest, "last") || sc.Active() > 0 {
						t.Errorf("the client got %q", rest)
					}
				} else if a := c.response(); a.body != "firstlast" || a.err != nil {
					t.Errorf("got %q, %v", a.body, a.err)
				}
			})
		}
	}
}
