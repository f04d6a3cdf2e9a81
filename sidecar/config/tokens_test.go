package config

import (
	"reflect"
	"strings"
	"testing"
	"testing/fstest"
)

const oneCluster = "clusters: { one: { backends: [\"a:1\"] } }\n"

func TestTokensAreRead(t *testing.T) {
	text := oneCluster + `tokens:
  user: { issuer: https://id.example, audience: [shop, api], keys: https://id.example/jwks.json }
  ci: { issuer: ci, audience: [], keys: keys/ci.json }
  edge: { issuer: https://edge.example, audience: app, header: X-Assertion, cookie: Session }
`
	d := disk{files: fstest.MapFS{"outrider.yaml": {Data: []byte(text)}, "keys/ci.json": {}}}
	c, err := Load(Source{Files: d.access()})
	c = valid(t, c, err)
	want := []Token{
		{Name: "user", Issuer: "https://id.example", Audience: []string{"shop", "api"}, Keys: "https://id.example/jwks.json"},
		{Name: "ci", Issuer: "ci", Audience: []string{}, Keys: "keys/ci.json"},
		{Name: "edge", Issuer: "https://edge.example", Audience: []string{"app"}, Header: "X-Assertion", Cookie: "Session"},
	}
	if !reflect.DeepEqual(c.Tokens, want) {
		t.Errorf("got %+v, want %+v", c.Tokens, want)
	}
}

func TestIncompleteTokensAreErrors(t *testing.T) {
	for token, want := range map[string]string{
		"{ audience: a, keys: https://a/b }":                     "issuer is missing",
		"{ issuer: a, keys: https://a/b }":                       "audience is missing",
		"{ issuer: a, audience: b }":                             "keys is missing",
		"{ issuer: a, audience: b, keys: '' }":                   "keys is missing",
		"{ issuer: https://a, audience: b, ca: none.pem }":       "none.pem",
		"{ issuer: https://a, audience: b, header: 'a b' }":      "header",
		"{ issuer: a, audience: b, keys: k.json, ca: ca.pem }":   "no certificate is checked",
		"{ issuer: a, audience: b, keys: ftp://a/b }":            `"ftp" is neither https nor http`,
		"{ issuer: a, audience: b, keys: 'https://' }":           "is not a URL",
		"{ issuer: a, audience: b, keys: none.json }":            "none.json",
		"{ issuer: a, audiences: b, keys: https://a/b }":         `unknown key; did you mean "audience"?`,
		"{ issuer: a, audience: b, keys: https://a/b, alg: no }": "unknown key",
	} {
		_, err := loadText(oneCluster + "tokens: { user: " + token + " }\n")
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "tokens.user") {
			t.Errorf("%s: %v, want %s", token, err, want)
		}
	}
}
