//go:build integration

package app_test

import (
	"fmt"
	"net"
	"net/http"
	"testing"

	"outrider/integration/tools/program"
)

func TestACallSharesItsPortWithAListenerOnOtherAddresses(t *testing.T) {
	t.Parallel()
	_, port, _ := net.SplitHostPort(program.FreeAddress(t))
	p := startServicePort(t, "", fmt.Sprintf(`
listen: ":%s"
service: { name: orders, listen: "127.0.0.1:0", calls: { stock: "127.0.0.1:%[1]s" } }
clusters: { stock: { on_all_down: fail } }`, port))
	wantParts(t, portSend(t, p.client, http.MethodGet, "http://127.0.0.1:"+port, nil), "503 ", "stock")
	wantParts(t, portSend(t, p.client, http.MethodGet, "http://127.61.0.9:"+port, nil), "200 ")
}
