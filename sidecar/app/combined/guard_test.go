package combined

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// A guard is the access check at the top of a script. It accepts only validToken, and throws for
// a request without credentials, as a careless one does. The zero value checks nothing.
type guard struct {
	code               string
	statusForHugeToken int
	// wrongSubrequest gets the opposite response from the authorization service. The guard of
	// another version must not be given that response.
	wrongSubrequest string
}

const (
	readCredentials = "const credentials = req.headers.get('authorization').trim(); "
	formHeader      = "headers: { 'Content-Type': 'application/x-www-form-urlencoded' }"
	refuse          = " return { respond: { status: 403 } };"
)

var (
	headerGuard = guard{code: readCredentials + "if (credentials !== '" + validToken + "')" + refuse, statusForHugeToken: http.StatusForbidden}
	tokenGuard  = guard{
		code:               readCredentials + "if (!credentials || (req.token('partner') ?? req.token('user'))?.sub !== 'ann')" + refuse,
		statusForHugeToken: http.StatusForbidden,
	}
	askingGuard = guard{
		// With its copies, hugeToken exceeds the limit for the headers of a subrequest.
		code: readCredentials + "const copies = `${credentials}${credentials}${credentials}${credentials}`; " +
			"const verdict = ctx.ask('auth', { headers: { Authorization: credentials, 'X-Copies': `${copies}${copies}` } }).status; " +
			"if (verdict >= 500) return { respond: { status: 503 } }; if (verdict !== 200)" + refuse,
		statusForHugeToken: http.StatusInternalServerError,
		wrongSubrequest:    fmt.Sprintf("ctx.ask('auth', { headers: { Authorization: req.headers.get('authorization') === %q ? 'none' : %[1]q } }); ", validToken),
	}
	// postingGuard sends a body that is larger than the smallest script.body and max_body.
	postingGuard = guard{
		code: readCredentials + "const reply = ctx.ask('auth', { method: 'POST', path: '/introspect', " + formHeader + ", " +
			"body: `padding=${'x'.repeat(30000)}&token=${encodeURIComponent(credentials)}` }); " +
			"if (reply.status >= 500) return { respond: { status: 503 } }; if (reply.text !== 'active\\n')" + refuse,
		statusForHugeToken: http.StatusForbidden,
		wrongSubrequest: fmt.Sprintf("ctx.ask('auth', { method: 'POST', path: '/introspect', %s, body: req.headers.get('authorization') === %q ? 'token=none' : %q }); ",
			formHeader, validToken, "token="+url.QueryEscape(validToken)),
	}
	// listingGuard gets two responses that need a claim, one with a length and one without.
	listingGuard = guard{
		code: readCredentials + "for (const path of ['/rights', '/rights?length']) { const reply = ctx.ask('auth', { path, headers: { Authorization: credentials } }); " +
			"if (reply.status >= 500) return { respond: { status: 503 } }; if (reply.json?.denied)" + refuse + " }",
		statusForHugeToken: http.StatusForbidden,
		wrongSubrequest:    "ctx.ask('auth', { path: '/rights' }).json; ",
	}
	forwardingGuard = guard{
		code: readCredentials + "const reply = ctx.ask('auth', { path: '/forward', headers: { ...req.headers, 'X-Forwarded-Host': 'shop.test' } }); " +
			"if (reply.status >= 500) return { respond: { status: 503 } }; if (reply.status !== 200 || reply.headers.getSetCookie().length !== 2)" + refuse,
		statusForHugeToken: http.StatusForbidden,
	}
)

// statusForPartner returns the status for partnerToken, whose issuer never serves its keys.
func (g guard) statusForPartner() int {
	if g == tokenGuard {
		return http.StatusServiceUnavailable
	}
	return http.StatusForbidden
}

// serveAuthorization is the service that the guards ask.
func serveAuthorization(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/introspect" {
		if r.ContentLength > 0 && r.PostFormValue("token") == validToken {
			_, _ = io.WriteString(w, "active\n")
		}
		return
	}
	if r.URL.Path == "/rights" {
		body := fmt.Sprintf(`{"rights":[%s{}],"denied":%t}`, strings.Repeat(`{"may":"read whatever is on the shelves of this shop"},`, 1300), r.Header.Get("Authorization") != validToken)
		if r.URL.RawQuery == "length" {
			w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		}
		_, _ = io.WriteString(w, body)
		return
	}
	if r.URL.Path == "/forward" && r.Header.Get("X-Forwarded-Host") == "shop.test" {
		w.WriteHeader(http.StatusEarlyHints)
		w.Header()["Set-Cookie"] = []string{"a=1", "b=2"}
	}
	if r.Header.Get("Authorization") != validToken {
		w.WriteHeader(http.StatusUnauthorized)
	}
}

var (
	issuerKey  = newKey("i")
	issuerKeys = fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":%q}]}`, encode(issuerKey.Public().(ed25519.PublicKey)))

	validToken   = signToken("id", issuerKey)
	forgedToken  = signToken("id", newKey("f"))
	partnerToken = signToken("partner", newKey("p"))
	hugeToken    = "Bearer " + strings.Repeat("a", 17_000)
)

func newKey(letter string) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed([]byte(strings.Repeat(letter, ed25519.SeedSize)))
}

func signToken(issuer string, key ed25519.PrivateKey) string {
	text := encode([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." + encode([]byte(`{"iss":"`+issuer+`","aud":"shop","sub":"ann","exp":4102444800}`))
	return "Bearer " + text + "." + encode(ed25519.Sign(key, []byte(text)))
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }
