package examples

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/oauth2-proxy/mockoidc"
)

func startIssuer(t *testing.T) *mockoidc.MockOIDC {
	t.Helper()
	issuer, err := mockoidc.Run()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = issuer.Shutdown() })
	return issuer
}

// signedIn returns the headers of a user with a token of the issuer.
func signedIn(t *testing.T, issuer *mockoidc.MockOIDC, user string) http.Header {
	t.Helper()
	session := mockoidc.Session{User: &mockoidc.MockUser{Subject: user}}
	token, err := session.AccessToken(issuer.Config(), issuer.Keypair, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return http.Header{"Authorization": {"Bearer " + token}, "X-User": {"ann"}}
}

func TestNoSpellingOfAdminSkipsTheCheck(t *testing.T) {
	issuer := startIssuer(t)
	app := serve(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("X-User"), " ", r.RequestURI) })
	policy := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-User") != "ann" {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	url := start(t, "auth.ts", twoClusters(app, policy)+fmt.Sprintf("tokens: { user: { issuer: %q, audience: %q } }", issuer.Issuer(), issuer.ClientID))
	ann, bob := signedIn(t, issuer, "ann"), signedIn(t, issuer, "bob")
	if got := get(t, http.DefaultClient, url+"/admin/x?y=1", ann); got.body != "ann /admin/x?y=1" {
		t.Errorf("an administrator got %+v", got)
	}
	if got := get(t, http.DefaultClient, url+"/cart", nil); got.status != http.StatusUnauthorized {
		t.Errorf("a client without a token got %+v", got)
	}
	for path, want := range map[string]string{
		"/cart": "200 bob /cart", "/admin": "403 ", "/admin/x": "403 ",
		"/admin/../cart": "400 ", "//admin/x": "400 ", "/%61dmin/x": "400 ", "/ADMIN/x": "400 ", "/admin.json": "400 ", "/login/../admin/x": "400 ",
		"/admin%2Fx": "400 ", "/admin%5cx": "400 ", "/admin;a/x": "400 ", "/cart/..;/admin/x": "400 ", "/login/..%2fadmin/x": "400 ",
	} {
		if got := get(t, http.DefaultClient, url+path, bob); !strings.HasPrefix(fmt.Sprint(got.status, " ", got.body), want) {
			t.Errorf("%s: got %d %s, want %s", path, got.status, got.body, want)
		}
	}
}
