package app_test

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf16"
)

const byModel = `
function route(req) {
  if (req.path === '/form') return req.form?.plan === 'gold' ? 'two' : 'one';
  return req.json?.model?.startsWith('gpt-') ? 'two' : 'one';
}
`

// startEchoing runs a sidecar whose backends respond with their name and the body.
func startEchoing(t *testing.T, script, more string) *sidecar {
	t.Helper()
	one, two := newBackend(t, "one"), newBackend(t, "two")
	for _, b := range []*backend{one, two} {
		b.does(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Backend", b.name)
			body, err := io.ReadAll(r.Body)
			if err != nil {
				t.Errorf("the backend reads the body: %v", err)
			}
			_, _ = w.Write(body)
		})
	}
	return startScript(t, script, twoClusters([]*backend{one}, []*backend{two}, seldom)+more)
}

func inUTF16(text string, order int) string {
	units := append([]uint16{0xFEFF}, utf16.Encode([]rune(text))...)
	b := make([]byte, 2*len(units))
	for i, u := range units {
		b[2*i+order], b[2*i+1-order] = byte(u), byte(u>>8)
	}
	return string(b)
}

func zipped(t *testing.T, encoding, text string) string {
	t.Helper()
	var b bytes.Buffer
	var w io.WriteCloser = gzip.NewWriter(&b)
	if encoding == "deflate" {
		w, _ = flate.NewWriter(&b, 9)
	}
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestARuleOnABodyCannotBeEvaded(t *testing.T) {
	t.Parallel()
	s := startEchoing(t, byModel, "")
	var form bytes.Buffer
	parts := multipart.NewWriter(&form)
	_ = parts.WriteField("plan", "gold")
	_ = parts.Close()
	gpt := `{"model":"gpt-4","stream":true}`
	for _, c := range []struct{ name, path, header, body, want string }{
		{"plain", "/", "Content-Type: application/json", gpt, "two"},
		{"another model", "/", "", `{"model":"x"}`, "one"},
		{"no body", "/", "", "", "one"},
		{"another Content-Type", "/", "Content-Type: text/plain", gpt, "two"},
		{"duplicate keys, the last counts", "/", "", `{"model":"x","model":"gpt-4"}`, "two"},
		{"padding", "/", "", strings.Repeat(" \n", 20000) + gpt, "two"},
		{"escapes in keys", "/", "", `{"\u006dodel":"gpt\u002d4"}`, "two"},
		{"a byte order mark", "/", "", "\uFEFF" + gpt, "two"},
		{"UTF-16, little endian", "/", "", inUTF16(gpt, 0), "two"},
		{"UTF-16, big endian", "/", "", inUTF16(gpt, 1), "two"},
		{"gzip", "/", "Content-Encoding: gzip", zipped(t, "gzip", gpt), "two"},
		{"deflate", "/", "Content-Encoding: deflate", zipped(t, "deflate", gpt), "two"},
		{"a long prompt", "/", "", `{"prompt":"` + strings.Repeat("x", 900<<10) + `","model":"gpt-4"}`, "two"},
		{"urlencoded", "/form", "Content-Type: application/x-www-form-urlencoded", "a=b&plan=%67old", "two"},
		{"multipart", "/form", "Content-Type: " + parts.FormDataContentType(), form.String(), "two"},
		{"no form", "/form", "Content-Type: text/plain", "plan=gold", "one"},
		{"a list", "/", "", "[1]", "one"},
		{"invalid JSON", "/", "", `{"model":"gpt-4",}`, "400 the request body cannot be read for routing: invalid JSON"},
		{"too large", "/", "", `{"prompt":"` + strings.Repeat("x", 2<<20) + `"}`, "413 the script needs the request body, which is larger than 1048576 bytes (script.body)"},
		{"too large when decoded", "/", "Content-Encoding: gzip", zipped(t, "gzip", `{"a":"`+strings.Repeat("x", 2<<20)+`"}`), "413"},
		{"another Content-Encoding", "/", "Content-Encoding: br", "x", "415"},
	} {
		for protocol, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
			for _, length := range []int64{int64(len(c.body)), -1} {
				request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.addr+c.path, strings.NewReader(c.body))
				if err != nil {
					t.Fatal(err)
				}
				if c.body != "" {
					request.ContentLength = length
				}
				if name, value, ok := strings.Cut(c.header, ": "); ok {
					request.Header.Set(name, value)
				}
				response, err := client.Do(request)
				if err != nil {
					t.Errorf("%s, %s, length %d: %v", c.name, protocol, length, err)
					continue
				}
				body, err := io.ReadAll(response.Body)
				_ = response.Body.Close()
				got := response.Header.Get("X-Backend")
				if got == "" {
					got = strings.TrimPrefix(string(body), "outrider: ")
				} else if string(body) != c.body {
					t.Errorf("%s, %s: the backend got another body, %d bytes of %d", c.name, protocol, len(body), len(c.body))
				}
				if !strings.HasPrefix(got, c.want) || err != nil {
					t.Errorf("%s, %s, length %d: went to %.200s, want %s (%v)", c.name, protocol, length, got, c.want, err)
				}
			}
		}
	}
}

type zeros struct{ sent *atomic.Int64 }

func (z zeros) Read(p []byte) (int, error) {
	clear(p)
	z.sent.Add(int64(len(p)))
	return len(p), nil
}

func TestSlowBodiesBlockNoRequest(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		s := startEchoing(t, byModel, "limits: { head_timeout: 10s }\n")
		slow := make([]*wire, 50)
		for i := range slow {
			slow[i] = dial(t, s)
			if _, err := io.WriteString(slow[i].conn, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n{\"model\":"); err != nil {
				t.Fatal(err)
			}
		}
		began := time.Now()
		if a := s.get("/"); a.header.Get("X-Backend") != "one" || time.Since(began) > time.Second {
			t.Errorf("another request got %+v after %v", a, time.Since(began))
		}
		for _, w := range slow {
			if a := w.read("POST"); a.status != http.StatusRequestTimeout {
				t.Errorf("a slow client got %d", a.status)
			}
		}
	})
}

func TestLargeUploadsAreStreamed(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	const size = 64 << 20
	sink := newBackend(t, "sink")
	var arrived, during atomic.Int64
	sink.does(func(_ http.ResponseWriter, r *http.Request) {
		for {
			during.Store(max(during.Load(), liveHeap()))
			n, err := io.CopyN(io.Discard, r.Body, size/4)
			if arrived.Add(n); err != nil {
				return
			}
		}
	})
	s := startScript(t, byModel, twoClusters([]*backend{sink}, []*backend{sink}, seldom))
	before := liveHeap()
	response, err := s.client.Post("http://"+s.addr+"/", "application/json", io.LimitReader(zeros{new(atomic.Int64)}, size))
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	if grown := during.Load() - before; arrived.Load() != size || grown > 32<<20 {
		t.Errorf("%d bytes arrived, memory grew by %d MiB", arrived.Load(), grown>>20)
	}
}

func TestAScriptFindsTextInTheRawBody(t *testing.T) {
	t.Parallel()
	s := startScript(t, `function route(req) { return req.rawBody.includes('__schema') ? { respond: { status: 403 } } : 'one'; }`,
		twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom))
	for body, want := range map[string]int{"{ __schema { types } }": 403, "{ cart }": 200} {
		if a := s.put("/", body); a.status != want {
			t.Errorf("%s: got %d, want %d", body, a.status, want)
		}
	}
}

// With -race, a pointer beyond the body ends the process at once. Without it, only the garbage collector may do that.
func TestAScriptCanUseTheEmptyEndOfTheRawBody(t *testing.T) {
	t.Parallel()
	s := startScript(t, `function route(req) {
  const rest = req.rawBody.subarray(32);
  return { respond: { body: [rest.toString('hex'), rest.includes('a'), new TextDecoder().decode(rest)].join() } };
}`, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom))
	if a := s.put("/", strings.Repeat("a", 32)); a.body != ",false," {
		t.Errorf("got %d %q", a.status, a.body)
	}
}
