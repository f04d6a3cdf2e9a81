//go:build integration

package services

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

// head completes the first lines of a head, so that it has exactly this many fields and bytes.
func head(start string, fields, size int) string {
	start += strings.Repeat("A: b\r\n", fields-strings.Count(start, "\n"))
	return start + "Z: " + strings.Repeat("z", size-len(start)-len("Z: \r\n\r\n")) + "\r\n\r\n"
}

// exchange sends the text of a request to orders, and returns the status and the body of the response.
func (s *sidecar) exchange(request string) (status int, body string) {
	t := s.group.t
	t.Helper()
	conn, err := net.Dial("tcp", s.call)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, request)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the status decides
	return response.StatusCode, string(text)
}

func TestTheLimitsOfARequestHeadApplyToWhatTheAppSent(t *testing.T) {
	const (
		fields, size = 128, 64 << 10
		plain        = "GET / HTTP/1.1\r\nHost: orders\r\n"
		upgrade      = plain + "Connection: Upgrade\r\nUpgrade: websocket\r\n" // it travels as HTTP/1.1
	)
	g := newGroup(t)
	shop, generous := g.caller(""), g.caller("limits: { fields: 1000, head: 1MiB }\n")
	g.replicas(shop, 1)
	for _, row := range []struct {
		name    string
		from    *sidecar
		request string
		refusal string
	}{
		{"all fields", shop, head(plain, fields, 1<<10), ""},
		{"all bytes", shop, head(plain, 2, size), ""},
		{"both in an upgrade", shop, head(upgrade, fields, size), ""},
		{"a field more", shop, head(plain, fields+1, 1<<10), "limits.fields: 128"},
		{"a byte more", shop, head(plain, 2, size+1), "limits.head: 65536"},
		{"more fields than the replica allows", generous, head(plain, fields+32, 2<<10), "limits.fields: 128"},
		{"more bytes than the replica allows", generous, head(plain, 2, size+8<<10), "limits.head: 65536"},
	} {
		want := http.StatusOK
		if row.refusal != "" {
			want = http.StatusRequestHeaderFieldsTooLarge
		}
		if status, body := row.from.exchange(row.request); status != want || !strings.Contains(body, row.refusal) {
			t.Errorf("%s: status %d, want %d: %s", row.name, status, want, body)
		}
	}
}

func TestTheLimitsOfAResponseHeadApplyToWhatTheAppSent(t *testing.T) {
	const fields, size = 1000, 256 << 10
	g := newGroup(t)
	shop := g.caller("")
	orders := g.plan("orders", separateApp)
	heads := map[string]string{
		"/full":     head("HTTP/1.1 204 No Content\r\n", fields, size),
		"/too-many": head("HTTP/1.1 204 No Content\r\n", fields+1, size),
	}
	orders.serveApp(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			defer conn.Close()
			fmt.Fprint(conn, heads[r.URL.Path])
		}
	}))
	orders.start()
	for path, want := range map[string]int{"/full": http.StatusNoContent, "/too-many": http.StatusBadGateway} {
		if status, body := shop.exchange("GET " + path + " HTTP/1.1\r\nHost: orders\r\n\r\n"); status != want {
			t.Errorf("%s: status %d, want %d: %s", path, status, want, body)
		}
	}
}
