package input

import (
	"slices"

	"github.com/dop251/goja"

	"outrider/scripting/internal/decision"
	"outrider/scripting/internal/jsvalue"
	"outrider/scripting/spelling"
)

// A TokenHolder is a [Request] whose tokens were verified before, as in records and tests.
type TokenHolder interface {
	// Claims returns the claims of the token as JSON; "" if it was not valid. known is false if
	// that is not known.
	Claims(token string) (claims string, known bool)
}

// TokenMethod is the name of the only method of req.
const TokenMethod = "token"

// An awaitedToken is the result of req.token for one name.
type awaitedToken struct {
	name    string
	claims  jsvalue.Value // null if the token is not valid
	missing bool          // the record lacks what the script has read
}

func (a *Awaited) token(name string) *awaitedToken {
	if a == nil {
		return nil
	}
	if i := slices.IndexFunc(a.tokens, func(t *awaitedToken) bool { return t.name == name }); i >= 0 {
		return a.tokens[i]
	}
	return nil
}

// ClaimsOf returns the result of req.token. It ends the call if the token was not verified yet.
func (a *Awaited) ClaimsOf(name string) *jsvalue.Value {
	t := a.token(name)
	if t == nil {
		panic(wantedToken(name))
	}
	return &t.claims
}

// A wantedToken is the name of a token that a call has asked for.
type wantedToken string

func (name wantedToken) Await(to *Awaited, r Request, from Sources) (refused *decision.Respond) {
	t := &awaitedToken{name: string(name), claims: jsvalue.Value{Kind: jsvalue.KindNull, Ref: goja.Null()}}
	to.tokens = append(to.tokens, t)
	claims, known := "", false
	if holder, ok := r.(TokenHolder); ok {
		claims, known = holder.Claims(string(name))
	}
	if verify := from.VerifyToken; !known && verify != nil {
		if field, ok := r.Header("authorization"); ok {
			refused = wait(r, func() { claims = verify(string(name), field) })
		}
	} else if !known {
		t.missing = true
	}
	if claims != "" {
		if v, err := parseJSON([]byte(claims), &t.missing); err == nil && v.Kind == jsvalue.KindObject {
			t.claims = *v
		}
	}
	return refused
}

// ReadToken is the result of a call of req.token.
type ReadToken struct {
	Name    string
	Claims  string // those that the script read, as JSON; "" if the token was not valid
	Missing bool   // a record lacks what the script read
}

// addTokens records what the call has read of tokens.
func (n *Inputs) addTokens(a *Awaited) {
	for _, t := range a.tokens {
		read := ReadToken{Name: t.name, Missing: t.missing}
		if t.claims.Kind == jsvalue.KindObject {
			read.Claims = t.claims.ReadParts()
		}
		n.Tokens = append(n.Tokens, read)
	}
}

// UnknownToken describes the argument of req.token if the configuration has no such token.
func UnknownToken(what, name string, tokens []string) string {
	if len(tokens) == 0 {
		return "req.token: the configuration has no tokens; write tokens: { name: { issuer, audience, keys } }"
	}
	return "req.token takes the name of a token in the configuration, not " + what + spelling.DidYouMean(name, tokens)
}
