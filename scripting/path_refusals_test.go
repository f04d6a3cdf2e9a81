package scripting

import (
	"fmt"
	"strings"
	"testing"
)

// fromClient is a request that a client has sent.
type fromClient struct{ *req }

func (fromClient) Origin() Origin { return Origin{UID: 1} }

func TestRefusalOfAPathIsLoggedOnceForEachPrefix(t *testing.T) {
	s := load(t, "function route(req, ctx) { req.pathIn('/orders', '/café', ctx.data); return 'one' }", withData(`["/cart"]`))
	s.Route(get("/orders.json"))
	s.Route(fromClient{get("/orders/7")})
	if logged := s.messages(); logged != "" {
		t.Errorf("without a refusal of a client: %s", logged)
	}
	for _, path := range []string{"/orders.json", "/ORDERS", "/caf%C3%A9.json", "/cart.json", "/cart;a", "/a/../b", "/.."} {
		s.Route(fromClient{get(path)})
	}
	logged := s.messages()
	for want, n := range map[string]int{"route.js:1:": 4, "resembles /orders;": 1, "resembles /café;": 1, "resembles /cart;": 1, "has a .. segment": 1, ".json": 0} {
		if strings.Count(logged, want) != n {
			t.Errorf("want %q %d times:\n%s", want, n, logged)
		}
	}
}

func TestLogOfRefusedPathsIsLimited(t *testing.T) {
	s := load(t, "function route(req) { req.pathIn(req.path.toLowerCase()); return 'one' }")
	for i := range 2 * maxRefusalLines {
		s.Route(fromClient{get(fmt.Sprint("/A", i))})
	}
	if logged := s.messages(); strings.Count(logged, "req.pathIn has answered 400") != maxRefusalLines || strings.Count(logged, "further refusals by this version") != 1 {
		t.Error(logged)
	}
}

func TestNoPrefixIsShownThatMayComeFromASecret(t *testing.T) {
	for prefix, path := range map[string]string{
		"'/hook/' + ctx.env.KEY":               "/hook/Sesame.json",
		"'/hook/Sesame'":                       "/hook/Sesame.json",
		"'/hook/' + ctx.env.KEY.toLowerCase()": "/hook/sesame.json",
		"'/hook/' + btoa(ctx.env.KEY)":         "/hook/U2VzYW1l.json",
		"'/hook/' + ctx.env.OTHER":             "/hook/barley.json",
	} {
		s := load(t, "function route(req, ctx) { req.pathIn("+prefix+"); return 'one' }", func(o *Options) {
			o.Env, o.Secrets = map[string]string{"KEY": "Sesame", "OTHER": "barley"}, []string{"KEY"}
		})
		if body := s.Route(fromClient{get(path)}).Respond.Body; strings.Contains(body, "/hook") {
			t.Errorf("%s: the client gets %s", prefix, body)
		}
		if seen := firstPrefixOf(s); !seen.Secret {
			t.Errorf("%s: a trial shows %s", prefix, seen.Path)
		}
		if logged := s.messages(); !strings.Contains(logged, "answered 400") || strings.Contains(logged, "/hook") {
			t.Errorf("%s: %s", prefix, logged)
		}
	}
}

func TestTrialShowsPrefixesThatCannotComeFromASecret(t *testing.T) {
	for prefix, env := range map[string]map[string]string{
		"'/a'": {"KEY": "k"}, "ctx.data['/b']": {"KEY": "k"}, "Object.keys(ctx.data)": {"KEY": "k"}, "'/A'.toLowerCase()": nil,
	} {
		s := load(t, "function route(req, ctx) { req.pathIn("+prefix+"); return 'one' }", withData(`{"/b": ["\/a"]}`), func(o *Options) { o.Env = env })
		if firstPrefixOf(s).Secret {
			t.Errorf("%s is hidden", prefix)
		}
	}
}

func firstPrefixOf(s *loadedScript) Prefix {
	trial := s.NewTrial()
	defer trial.Close()
	return trial.Observe(get("/"), CallOptions{}).Prefixes[0]
}
