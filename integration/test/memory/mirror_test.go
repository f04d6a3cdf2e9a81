//go:build integration && linux

package memory

import (
	"compress/gzip"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

// mirrorAddress has the same backend, because a copy never goes to the address that has served its request.
const mirrorAddress = "127.0.0.1:9001"

// serveOrders sends 300 kB of JSON. The new version has the same value in another order, and is compressed.
func serveOrders(w http.ResponseWriter, r *http.Request) {
	order, out := `{"id":12345,"article":"a lamp with a shade","price":"19.80"},`, io.Writer(w)
	if r.Context().Value(http.LocalAddrContextKey).(net.Addr).String() == mirrorAddress {
		w.Header().Set("Content-Encoding", "gzip")
		compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed)
		defer compressed.Close()
		order, out = `{"price":"19.80","id":12345,"article":"a lamp with a shade"},`, compressed
	}
	io.WriteString(out, "["+strings.Repeat(order, 5000)+"{}]")
}

func TestMirroredRequestsAreAllServedAndKeepTheLimit(t *testing.T) {
	write("/mirror.js", "function route(req) { return { cluster: 'site', mirror: req.path === '/orders' ? 'next' : null } }")
	s := startSidecar(t, setup{cluster: plainBackend + ` }, next: { backends: ["` + mirrorAddress + `"]`, settings: "script: { file: /mirror.js, timeout: 1s }"})
	s.serveBystander(t)
	getRepeatedly(t, s, "/orders", 100, 3)
	bodies := func(result string) int {
		return metric(t, `outrider_script_mirrored_bodies_total{cluster="next",result="`+result+`",rule=""}`)
	}
	if t.Logf("%d bodies were compared, and %d not", bodies("same"), bodies("not_compared")); bodies("same") == 0 || bodies("different") > 0 {
		t.Errorf("%d differ", bodies("different"))
	}
}
