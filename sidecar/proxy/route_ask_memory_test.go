package proxy_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/proxy"
)

const waitForRoom = 3 * time.Second

// crowdedSidecar is a sidecar whose share for responses is taken until release is called. For each segment of the path,
// its router asks for a body of that size. It responds with the size of the last one, or with an error.
type crowdedSidecar struct {
	*sidecar
	release func()
}

func withoutRoom(t *testing.T, test func(*testing.T, crowdedSidecar)) {
	for name, frame := range map[string]func(body string) string{
		"length": func(body string) string { return fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body) },
		"chunks": func(body string) string {
			return fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
		},
		"until the close": func(body string) string { return "\r\n" + body },
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				test(t, newCrowdedSidecar(t, newUpstream(t, func(c *far) {
					if r := c.request(); r != nil {
						size, _ := strconv.Atoi(r.URL.Path[1:])
						c.write("HTTP/1.1 200 OK\r\nConnection: close\r\n" + frame(strings.Repeat("x", size)))
					}
				})))
			})
		})
	}
}

func newCrowdedSidecar(t *testing.T, up *upstream) crowdedSidecar {
	var memory *budget.Budget
	sc := newSidecar(t, to(up), func(s *setup) {
		memory, s.settings.Limits.Memory, s.settings.Limits.Body = s.options.Loop.Budget(), 1536<<10, 1<<20
		s.settings.Limits.HeadTimeout, s.settings.Limits.HalfClose = waitForRoom, time.Second
		s.policy.MaxInFlight, s.policy.Hold, s.policy.Connect, s.policy.Response = 1, 0, time.Second/2, time.Second/2
	})
	sc.reroute(asked{route: func(r *proxy.Request) (d proxy.Decision) {
		for size := range strings.SplitSeq(r.Path()[1:], "/") {
			raw, err := r.Ask(sc.cluster, proxy.Question{Method: "GET", Target: "/" + size})
			if err != nil {
				return says(err.Error())
			}
			d = says(bodySizeOf(raw))
		}
		_, _, _ = r.ReadBody(func([]byte) bool { return true })
		return d
	}})
	others := make([]budget.Claim, 4)
	for i := range others {
		memory.Responses.Grow(&others[i], sc.cluster.Name(), 100<<10)
	}
	release := func() {
		for i := range others {
			others[i].Release()
		}
	}
	t.Cleanup(release)
	return crowdedSidecar{sc, release}
}

func bodySizeOf(raw []byte) string {
	response, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(raw)), nil)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	size, err := io.Copy(io.Discard, response.Body)
	if err != nil {
		return err.Error()
	}
	return strconv.FormatInt(size, 10)
}

func (s crowdedSidecar) begin(t *testing.T, path string) *client {
	defer synctest.Wait()
	return dialRaw(t, s.addr).send("GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n")
}

func TestOnlyAResponseAbove64KiBWaitsForRoom(t *testing.T) {
	withoutRoom(t, func(t *testing.T, sc crowdedSidecar) {
		began := time.Now()
		expectBody(t, sc.begin(t, "/65536").response(), "65536")
		expectBody(t, sc.begin(t, "/65537").response(), budget.ErrNoRoom.Error())
		if took := time.Since(began); took != waitForRoom {
			t.Errorf("they took %v, want %v", took, waitForRoom)
		}
	})
}

func TestRequestsWithTwoResponsesAboveTheShareTakeTurnsBeyondTheClustersTimeouts(t *testing.T) {
	withoutRoom(t, func(t *testing.T, sc crowdedSidecar) {
		clients := []*client{sc.begin(t, "/500000/600000"), sc.begin(t, "/500000/600000")}
		time.Sleep(2 * time.Second)
		sc.release()
		for _, c := range clients {
			expectBody(t, c.response(), "600000")
		}
	})
}

func TestSlowUploadDoesNotHoldUpOtherLargeResponses(t *testing.T) {
	withoutRoom(t, func(t *testing.T, sc crowdedSidecar) {
		sc.release()
		slow := dialRaw(t, sc.addr).send("POST /500000 HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\na")
		synctest.Wait()
		began := time.Now()
		expectBody(t, sc.begin(t, "/500000").response(), "500000")
		if took := time.Since(began); took != 0 {
			t.Errorf("the other request has waited for %v", took)
		}
		expectBody(t, slow.send("b").response(), "500000")
	})
}

func TestWaitingResponsesLeaveRoomForOtherSubrequests(t *testing.T) {
	withoutRoom(t, func(t *testing.T, sc crowdedSidecar) {
		var clients []*client
		for range 8 { // as many as the share of subrequests holds
			clients = append(clients, sc.begin(t, "/70000"))
		}
		expectBody(t, sc.begin(t, "/5").response(), "5")
		sc.release()
		expectBody(t, clients[5].response(), "70000")
		expectBody(t, clients[6].response(), budget.ErrNoRoom.Error())
	})
}

func TestResponseStopsWaitingWhenItsClientHasLeft(t *testing.T) {
	withoutRoom(t, func(t *testing.T, sc crowdedSidecar) {
		began, c := time.Now(), sc.begin(t, "/70000")
		c.fin()
		if _, _ = c.rest(); time.Since(began) >= waitForRoom {
			t.Error("it has waited for the whole time")
		}
	})
}

func TestSubrequestsBeyondTheShareWaitWhileTheirServiceAnswers(t *testing.T) {
	const fitting = 8 << 20 / 4 / (48 << 10)
	for delay, want := range map[time.Duration]int{20 * time.Millisecond: 100, 600 * time.Millisecond: 2 * fitting, 2 * time.Second: fitting} {
		t.Run(delay.String(), func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				up := newUpstream(t, func(c *far) {
					for c.request() != nil {
						<-time.After(delay)
						c.write(ok)
					}
				})
				sc := newSidecar(t, to(up), func(s *setup) { s.settings.Limits.Memory = 8 << 20 })
				sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
					response, _ := r.Ask(sc.cluster, proxy.Question{Method: "GET", Target: "/me"})
					return says(string(response))
				}})
				var clients []*client
				for range 100 {
					clients = append(clients, dialRaw(t, sc.addr).send(getRoot))
				}
				got := map[string]int{}
				for _, c := range clients {
					got[strings.Fields(c.response().body)[1]]++
				}
				if got["200"] != want || got["503"] != 100-want {
					t.Errorf("with responses after %v, the router got %v; want %d times 200", delay, got, want)
				}
			})
		})
	}
}
