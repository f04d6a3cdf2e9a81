package doctor

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"outrider/sidecar/config"
	"outrider/sidecar/internal/identity"
)

func gossipKey(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }

// serviceCheckup returns a check of a sidecar with the gossip keys 1 and 2.
func serviceCheckup(t *testing.T, yaml string) Checkup {
	t.Helper()
	keys := base64.StdEncoding.EncodeToString(gossipKey(1)) + "," + base64.StdEncoding.EncodeToString(gossipKey(2))
	c, places, err := config.LoadPlaces(config.Source{Env: []string{"OUTRIDER_CONFIG=" + yaml + "\n", "OUTRIDER_GOSSIP__SECRET=" + keys}})
	if err != nil {
		t.Fatal(err)
	}
	return Checkup{Config: c, Places: places}
}

func TestAPeerWithAnotherKeyIsNamed(t *testing.T) {
	for key, want := range map[byte]string{1: "", 2: "lacks the first gossip key", 3: "another gossip key"} {
		id, err := identity.New("orders", "", [][]byte{gossipKey(key)})
		if err != nil {
			t.Fatal(err)
		}
		peer := httptest.NewUnstartedServer(http.HandlerFunc(fine))
		peer.Listener, peer.Config.ErrorLog = tls.NewListener(peer.Listener, id.Server()), log.New(io.Discard, "", 0)
		peer.Start()
		address := peer.Listener.Addr().String()
		p := serviceCheckup(t, fmt.Sprintf("service: { name: shop, listen: %q }", address))
		if found := p.serviceKey(t.Context(), netip.MustParseAddr("127.0.0.1")); want == "" {
			expectNothing(t, found)
		} else {
			expect(t, found, Wrong, want, address, "OUTRIDER_GOSSIP__SECRET")
		}
		peer.Close()
	}
}

func TestAnAppThatIsReachableWithoutItsSidecarIsNamed(t *testing.T) {
	app, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p, own := serviceCheckup(t, fmt.Sprintf("service: { name: shop }\napp: %s", app.Addr())), []netip.Addr{netip.MustParseAddr("127.0.0.1")}
	expect(t, p.openApp(t.Context(), own), Note, app.Addr().String(), "X-Outrider-Peer")
	expectNothing(t, checkup(t, "app: "+app.Addr().String()).openApp(t.Context(), own))
	_ = app.Close()
	expectNothing(t, p.openApp(t.Context(), []netip.Addr{netip.MustParseAddr("127.61.9.9")}))
}
