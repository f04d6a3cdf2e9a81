package proxy_test

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"outrider/sidecar/internal/source/cassette"
)

// moment is a pause of a service, in fake time.
const moment = 100 * time.Millisecond

// expectRecorded rewinds the sidecar's cassette, and checks the body that it plays.
func expectRecorded(t *testing.T, s *sidecar, want string) {
	t.Helper()
	c := s.cluster.Policy().Cassette
	c.Rewind()
	if c.Len() != 1 {
		t.Fatalf("%d recordings after a rewind", c.Len())
	}
	if got := s.exchange(t, get("")); got.body != want || got.err != nil || c.Len() != 1 {
		t.Errorf("played %q, %v", got.body, got.err)
	}
}

func TestAWholeResponseIsRecordedAfterItsClientHasLeft(t *testing.T) {
	for framing, parts := range map[string][]string{
		"length":      {"Content-Length: 4\r\n\r\na", "b", "c", "d"},
		"chunks":      {"Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n", "2\r\nb", "c\r\n", "1\r\nd\r\n", "0\r\nA: b\r\n\r\n"},
		"until close": {"\r\na", "b", "c", "d"},
	} {
		for how, leave := range map[string]func(*client){
			"reset": func(c *client) { c.head(); c.reset() },
			"close": func(c *client) { c.head(); c.close() },
		} {
			t.Run(framing+", "+how, func(t *testing.T) {
				inMemory(t, func(t *testing.T) {
					u := newUpstream(t, func(c *far) {
						c.request()
						c.write("HTTP/1.1 200 OK\r\n")
						for _, part := range parts {
							time.Sleep(moment)
							c.write(part)
						}
					})
					s := newSidecar(t, to(u), recordedIn(t, har(t), cassette.Auto))
					leave(dialRaw(t, s.addr).send(get("")))
					expectRecorded(t, s, "abcd")
				})
			})
		}
	}
}

// slowStream responds with a body of a declared length, and ends the stream a moment after it.
func slowStream(f *framer, id uint32) {
	time.Sleep(moment)
	_ = f.head(id, false, ":status", "200", "content-length", "4")
	for _, part := range []string{"do", "ne", ""} {
		time.Sleep(moment)
		_ = f.WriteData(id, part == "", []byte(part))
	}
}

func TestAStreamIsRecordedBeforeItsClientHasTheDeclaredLength(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		s := beforeFrames(t, slowStream, recordedIn(t, har(t), cassette.Auto))
		got, err := newHTTP2Client(t).Do(newRequest2(t, "GET", "http://"+s.addr+"/", nil))
		if err != nil {
			t.Fatal(err)
		}
		defer got.Body.Close()
		_, err = io.ReadFull(got.Body, make([]byte, 4))
		if recorded := s.cluster.Policy().Cassette.Len(); err != nil || got.ContentLength != 4 || recorded != 1 {
			t.Errorf("%d recordings after a body of length %d: %v", recorded, got.ContentLength, err)
		}
		expectRecorded(t, s, "done")
	})
}

func TestAWholeResponseIsRecordedAfterItsStreamWasCancelled(t *testing.T) {
	for after := 3 * moment / 2; after < 4*moment; after += moment {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				s := beforeFrames(t, slowStream, recordedIn(t, har(t), cassette.Auto))
				f := openFrames(t, s.addr)
				_ = f.head(1, true, ":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/")
				time.Sleep(after)
				f.reset(1, http2.ErrCodeCancel)
				expectRecorded(t, s, "done")
			})
		})
	}
}

func TestAnEndlessResponseEndsSoonAfterItsClientHasLeft(t *testing.T) {
	for kind, want := range map[string]struct {
		within time.Duration
		note   string
	}{"text/event-stream": {moment, ""}, "application/x-ndjson": {3 * time.Second, "let the app wait"}} {
		t.Run(kind, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				closed := make(chan struct{})
				u := newUpstream(t, func(c *far) {
					defer close(closed)
					c.request()
					c.write("HTTP/1.1 200 OK\r\nContent-Type: " + kind + "\r\n\r\n")
					for err := error(nil); err == nil; time.Sleep(moment / 10) {
						_, err = io.WriteString(c.nc, "data: 1\n\n")
					}
				})
				n := new(notes)
				c := dialRaw(t, newSidecar(t, to(u), recordedIn(t, har(t), cassette.Auto), n.option).addr).send(get(""))
				began := time.Now()
				c.head()
				c.reset()
				<-closed
				if took, note := time.Since(began), n.await(t, 0); took > want.within || !strings.Contains(note, want.note) {
					t.Errorf("the service was released after %v, with the note %q", took, note)
				}
			})
		})
	}
}

func TestAStreamThatIsCancelledBeforeItsResponseIsNotRecorded(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		n := new(notes)
		s := beforeFrames(t, slowStream, recordedIn(t, har(t), cassette.Auto), n.option)
		f := openFrames(t, s.addr)
		_ = f.head(1, true, ":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/")
		time.Sleep(moment / 2)
		f.reset(1, http2.ErrCodeCancel)
		if note := n.await(t, 0); !strings.Contains(note, "let the app wait") || s.cluster.Policy().Cassette.Len() != 0 {
			t.Errorf("the note is %q", note)
		}
	})
}

func TestAResponseThatNoClientHasWaitedForPlaysOnlyIfThereIsNoOther(t *testing.T) {
	for name, c := range map[string]struct {
		pause   time.Duration
		retries int
		want    string
	}{"retry at once": {0, 2, "23"}, "retry later": {5 * moment, 2, "23"}, "fire and forget": {5 * moment, 0, "11"}} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				var calls atomic.Int32
				u := service(t, func(*received) string {
					call := calls.Add(1)
					time.Sleep(2 * moment)
					return "HTTP/1.1 200 OK\r\n" + lengthOf(fmt.Sprint(call))
				})
				s := newSidecar(t, to(u), recordedIn(t, har(t), cassette.Auto))
				impatient := dialRaw(t, s.addr).send(get(""))
				time.Sleep(moment)
				impatient.close()
				time.Sleep(c.pause)
				for range c.retries {
					s.exchange(t, get(""))
				}
				s.cluster.Policy().Cassette.Rewind()
				if got := s.exchange(t, get("")).body + s.exchange(t, get("")).body; got != c.want {
					t.Errorf("played %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestRecordingAsksForAReadableCodingOnlyIfTheClientNamesOne(t *testing.T) {
	t.Parallel()
	for field, want := range map[string]string{"": "", "Accept-Encoding: br\r\n": "identity", "Accept-Encoding: br, gzip\r\n": "gzip"} {
		up := newUpstream(t, answers(ok))
		expectOK(t, newSidecar(t, to(up), recordedIn(t, har(t), cassette.Auto)).ask(t, get(field)))
		if got := up.requests()[0].Header.Get("Accept-Encoding"); got != want {
			t.Errorf("for %q, the service is asked for %q, want %q", field, got, want)
		}
	}
}

func TestUnreachableServiceIsNotReportedAsAnIncompleteResponse(t *testing.T) {
	t.Parallel()
	reasons := make(chan string, 1)
	s := newSidecar(t, at(refusing(t)), recordedIn(t, har(t), cassette.Auto), func(s *setup) {
		s.options.OnUnrecorded = func(_, _, reason string) { reasons <- reason }
	})
	s.ask(t, getRoot)
	if reason := heard(t, reasons); strings.Contains(reason, "incomplete") || !strings.Contains(reason, "refused") {
		t.Errorf("the reason is %q", reason)
	}
}

func TestCassetteTellsWhichSideHasEndedAnEventStream(t *testing.T) {
	for side, byClient := range map[string]bool{"client": true, "service": false} {
		subscenario(t, side, func(t *testing.T) {
			up := newUpstream(t, func(c *far) {
				c.request()
				c.write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n9\r\ndata: 1\n\n\r\n")
				_ = c.awaitClose()
			})
			file := har(t)
			s := newSidecar(t, to(up), recordedIn(t, file, cassette.Auto))
			c := dialRaw(t, s.addr).send(getRoot)
			c.head()
			c.expect("9\r\ndata: 1\n\n")
			if byClient {
				c.reset()
			} else {
				up.conn(0).close()
			}
			s.rest(t)
			flush(t, s)
			text, err := os.ReadFile(file)
			if !strings.Contains(string(text), `"_truncated"`) || strings.Contains(string(text), `"_interrupted"`) != byClient {
				t.Errorf("the cassette is %s (%v)", text, err)
			}
		})
	}
}
