package manual_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"net/http"

	"outrider/scripting/cases"
)

// profile holds what the safety rules have to know about a script. Each guard needs one.
type profile struct {
	admitted cases.RequestSpec // a request that the guard lets in; its credentials make any request a member's
	identity []string          // the headers from which the app learns who is calling
	login    string            // the cluster that establishes the identity, and so trusts none of those headers
	consent  reply             // what the servers that it asks say about a member
	data     string            // ctx.data
	exempt   map[rule]string   // the reason for each exception
}

// reply is a response to ctx.ask.
type reply struct {
	status int // 0 means 200
	header http.Header
	body   string
}

// profiles returns the profiles by the names of their scripts.
func profiles() map[string]profile {
	const link = "/report.pdf?expires=9999999999"
	var (
		user      = []string{"X-User"}
		withToken = cases.RequestSpec{Line: "GET /admin", Tokens: map[string]string{"user": `{"sub":"ann","admin":true}`}}
		forModels = map[rule]string{postIsSentOnce: "a model that answers twice costs money, but changes nothing"}
		webhook   = profile{
			admitted: withHeader("POST /webhooks/github", "X-Hub-Signature-256", "sha256="+hex.EncodeToString(sign(""))),
		}
	)
	return map[string]profile{
		"docs/guides/access.md: Control access": {admitted: withToken, identity: user},
		"docs/guides/access.md: Paths":          {admitted: withToken, identity: user},
		"docs/guides/access.md: Addresses": {
			admitted: cases.RequestSpec{Line: "GET /admin", IP: "192.0.2.7"}, data: `{"blocked":["203.0.113.7"]}`,
		},
		"docs/guides/access.md: Secrets": {admitted: withHeader("GET /admin", "X-Admin-Key", secret)},
		"docs/guides/php.md: Public files beside a login": {
			admitted: withHeader("GET /", "Cookie", "session=ann"), consent: reply{status: http.StatusAccepted},
		},
		"docs/guides/routing.md: Try another cluster after a response": {exempt: forModels},
		"docs/guides/services.md: Who calls":                           {admitted: cases.RequestSpec{Line: "GET /refunds", Peer: "shop"}},

		"integration/deploy/kubernetes-services/stock/route.js": {admitted: cases.RequestSpec{Line: "GET /", Peer: "orders"}},

		"scripts/examples/agent.ts": {
			admitted: cases.RequestSpec{Line: "GET /", Host: "api.tickets.example", Listener: "outbound"}, identity: []string{"Authorization"},
			exempt: map[rule]string{onlyProtectedIsPrivate: "no cache stands between an app and its own sidecar"},
		},
		"scripts/examples/ai-gateway.ts": {
			admitted: cases.RequestSpec{Line: "GET /v1/models"}, identity: []string{"Authorization", "X-Api-Key"}, exempt: forModels,
		},
		"scripts/examples/auth.ts": {admitted: withToken, identity: user},
		"scripts/examples/basic-auth.ts": {
			admitted: withHeader("GET /", "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("admin:"+secret))), identity: user,
		},
		"scripts/examples/experiment.js": {data: `{"name":"checkout-2","share":0.5,"paths":["/checkout/"]}`},
		"scripts/examples/forward-auth.ts": {
			admitted: withHeader("GET /", "Cookie", "session=ann"), login: "two",
			identity: []string{"X-Auth-Request-User", "X-Auth-Request-Email", "X-Auth-Request-Groups"},
			consent:  reply{status: http.StatusAccepted, header: http.Header{"X-Auth-Request-User": {"ann"}}},
		},
		"scripts/examples/downloads.ts": {
			admitted: withHeader("GET /download/7", "Cookie", "session=ann"),
			consent:  reply{header: http.Header{"X-Accel-Redirect": {"/protected/report.pdf"}}},
		},
		"scripts/examples/from-worker.js": {admitted: withToken},
		"scripts/examples/guard.js":       {admitted: cases.RequestSpec{Line: "GET /admin", IP: "203.0.113.7"}},
		"scripts/examples/maintenance.js": {admitted: cases.RequestSpec{Line: "GET /shop", IP: "192.0.2.10"}},
		"scripts/examples/mcp.ts":         {admitted: withHeader("GET /files/mcp", "Origin", "https://chat.example.com")},
		"scripts/examples/mixed-case.js":  {admitted: withToken, identity: user},
		"scripts/examples/policy.ts": {
			admitted: withHeader("GET /", "Authorization", "Bearer opaque"), identity: user,
			consent: reply{body: `{"active":true,"sub":"ann","aud":"shop","result":true}`},
		},
		"scripts/examples/signed-url.ts": {
			admitted: cases.RequestSpec{Line: "GET " + link + "&signature=" + base64.RawURLEncoding.EncodeToString(sign(link)), Host: "files.example"},
		},
		"scripts/examples/webhooks.ts": webhook,
	}
}

func withHeader(line, name, value string) cases.RequestSpec {
	return cases.RequestSpec{Line: line, Headers: []cases.Header{{Name: name, Value: value}}}
}

func sign(text string) []byte {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
