package doctor

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestMissingAndDroppedKeysAreFound(t *testing.T) {
	const key = `{"kty":"OKP","crv":"Ed25519","x":"AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyA"}`
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/good":
			_, _ = io.WriteString(w, `{"keys":[`+key+`]}`)
		case "/mixed":
			_, _ = io.WriteString(w, `{"keys":[`+key+`,{"kty":"new","kid":"next"}]}`)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(issuer.Close)
	check := func(keys string) []Finding {
		return checkup(t, clusterOne("127.0.0.1:1")+fmt.Sprintf("\ntokens: { user: { issuer: %q, audience: a, keys: %q } }", issuer.URL, keys)).tokens(t.Context())
	}
	expectNothing(t, check(issuer.URL+"/good"))
	expect(t, check(issuer.URL+"/mixed"), Note, "tokens.user.keys", `key "next"`)
	expect(t, check(issuer.URL+"/gone"), Wrong, "tokens.user.keys", "/gone responded with 404")
	expect(t, check(""), Wrong, "tokens.user.issuer", "OpenID discovery", "404")
}
