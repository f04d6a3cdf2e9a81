package cassette

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// sessions is a service that sets a cookie for each visitor. With rotates, each response has a new one.
func sessions(rotates bool) service {
	users := map[string]string{}
	return func(r *Request) *Response {
		cookie := valueOf(r.Header, "Cookie")
		user := users[cookie]
		if r.Target == "/login" {
			user = strings.Split(string(r.Body), `"`)[3]
		}
		response := text(200, r.Target+" of "+user)
		if rotates || cookie == "" {
			cookie = fmt.Sprintf("sid=made-up-%d", len(users))
			response.Header = []Field{{"Set-Cookie", cookie}}
		}
		users[cookie] = user
		return response
	}
}

// browse sends requests with one cookie jar, and returns the last response. A step is a path, or a user who logs in.
func (s service) browse(t *testing.T, c *Cassette, header []Field, steps ...string) (last string) {
	t.Helper()
	var jar []Field
	for _, step := range steps {
		r := get(step)
		if !strings.HasPrefix(step, "/") {
			r = post("/login", jsonType, `{"user":"`+step+`","password":"made-up"}`)
		}
		r.Header = append(append(r.Header, header...), jar...)
		response := s.send(t, c, r)
		if cookie := valueOf(response.Header, "Set-Cookie"); cookie != "" {
			jar = []Field{{"Cookie", cookie}}
		}
		if last = string(response.Body); response.Status == 504 {
			return "missed"
		}
	}
	return last
}

func TestARotatedCookieStaysThatOfItsUser(t *testing.T) {
	t.Parallel()
	api, o := sessions(true), Options{File: filepath.Join(t.TempDir(), "a.har")}
	run(t, o.in(Record), func(c *Cassette) {
		api.browse(t, c, nil, "/", "ann", "/a", "/b", "/admin")
		api.browse(t, c, nil, "/", "bob", "/a", "/b")
	})
	for want, steps := range map[string][]string{
		"/admin of ann": {"/", "ann", "/admin"}, "/a of bob": {"bob", "/b", "/a"}, "missed": {"/", "bob", "/a", "/b", "/admin"},
	} {
		same(t, api.browse(t, open(t, o.in(Play)), nil, steps...), want)
	}
	same(t, api.browse(t, open(t, o.in(Play)), nil, "/", "/admin"), "missed")
}

func TestASessionThatKeepsItsCookieBelongsToTheUserWhoLogsIn(t *testing.T) {
	t.Parallel()
	api, o := sessions(false), Options{File: filepath.Join(t.TempDir(), "a.har")}
	run(t, o.in(Auto), func(c *Cassette) {
		api.browse(t, c, nil, "/", "ann", "/admin")
		api.browse(t, c, nil, "/other", "bob")
	})
	same(t, api.browse(t, open(t, o.in(Play)), nil, "/", "ann", "/admin"), "/admin of ann")
	same(t, api.browse(t, open(t, o.in(Play)), nil, "/other", "bob", "/admin"), "missed")
	same(t, api.browse(t, open(t, o.in(Play)), nil, "/admin"), "missed")
}

func TestTestsThatShareASessionWithoutALoginPlayInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, key := range [][]Field{nil, {{"Authorization", "Bearer made-up"}}} {
		api, o := sessions(true), Options{File: filepath.Join(t.TempDir(), "a.har")}
		run(t, o.in(Auto), func(c *Cassette) { api.browse(t, c, key, "/a", "/b", "/c") })
		same(t, api.browse(t, open(t, o.in(Play)), key, "/c", "/b", "/a"), "/a of ")
	}
}

func TestARefreshedTokenStaysThatOfItsUser(t *testing.T) {
	t.Parallel()
	refresh := func(token string) *Request { return post("/token", formType, "refresh_token="+token) }
	admin := func(token string) *Request { return with(get("/admin"), "Authorization", "Bearer "+token) }
	c := open(t, Options{})
	for _, user := range []string{"ann", "bob"} {
		record(t, c, get("/login/"+user), `{"token":"first-1-of-`+user+`"}`)
		record(t, c, refresh("first-1-of-"+user), `{"token":"second-2-of-`+user+`"}`)
	}
	record(t, c, admin("second-2-of-ann"), "admin")
	c = restarted(t, c)
	ann, bob := tokenOf(t, c, get("/login/ann")), tokenOf(t, c, get("/login/bob"))
	expect(t, c, admin(ann), "admin")
	expectError(t, c, admin(tokenOf(t, c, refresh(bob))), "after a login that this request does not have")
}

func TestAFirstRunWithRewindsLogsInAgainToRecordNewRequests(t *testing.T) {
	t.Parallel()
	api, o := sessions(true), Options{File: filepath.Join(t.TempDir(), "a.har"), Warn: func(err error) { t.Error(err) }}
	for _, mode := range []Mode{Auto, Play} {
		run(t, o.in(mode), func(c *Cassette) {
			for _, test := range [][2]string{{"ann", "/a"}, {"bob", "/a"}, {"ann", "/b"}} {
				c.Rewind()
				same(t, api.browse(t, c, nil, "/", test[0], test[1]), test[1]+" of "+test[0])
			}
			same(t, fmt.Sprint(c.Len()), "6")
		})
	}
}

func TestTwoUsersDoNotShareACookieThatALoginKeeps(t *testing.T) {
	t.Parallel()
	api, c := sessions(false), open(t, Options{})
	api.browse(t, c, nil, "/", "ann", "/admin")
	c.Rewind()
	same(t, api.browse(t, c, nil, "/", "bob", "/admin"), "missed")
}

func TestAPasswordThatAResponseShowsIsNoLogin(t *testing.T) {
	t.Parallel()
	c := open(t, Options{})
	record(t, c, get("/users"), `{"password":"tea"}`)
	record(t, c, post("/login", formType, "password=tea"), "welcome")
	expect(t, restarted(t, c), post("/login", formType, "password=tea"), "welcome")
}

func TestARewindRepeatsNothingButALogin(t *testing.T) {
	t.Parallel()
	for request, isRepeated := range map[*Request]bool{
		post("/oauth/token", "", ""): true, post("/register", formType, "password=a"): false, post("/checkout/sessions", "", ""): false,
		post("/authors", "", ""): false, get("/cart"): false,
	} {
		c := open(t, Options{})
		recordAs(t, c, request, []Field{{"Set-Cookie", "sid=made-up-1"}}, "")
		record(t, c, with(get("/next"), "Cookie", "sid=made-up-1"), "")
		if got := answer(t, c, request) == "unknown"; got != isRepeated {
			t.Errorf("%s is forwarded again: %t", request.Target, got)
		}
	}
}

func TestOAuthLoginsOfOneUserShareTheirRecordings(t *testing.T) {
	t.Parallel()
	calls := 0
	api := service(func(r *Request) *Response {
		switch calls++; r.Target {
		case "/authorize":
			return text(302, "", Field{"Location", fmt.Sprintf("/back?code=made-up-%d&state=a", calls)})
		case "/token":
			return text(200, fmt.Sprintf(`{"token":"made-up-%d"}`, calls))
		}
		return text(200, r.Target)
	})
	for _, recording := range []Mode{Auto, Record} {
		o := Options{File: filepath.Join(t.TempDir(), "a.har")}
		for _, mode := range []Mode{recording, Play} {
			run(t, o.in(mode), func(c *Cassette) {
				for _, path := range []string{"/a", "/b"} {
					c.Rewind()
					code := queryOf(valueOf(api.send(t, c, get("/authorize")).Header, "Location")).Get("code")
					token := strings.Split(string(api.send(t, c, post("/token", formType, "code="+code)).Body), `"`)[3]
					same(t, string(api.send(t, c, with(get(path), "Authorization", "Bearer "+token)).Body), path)
				}
			})
		}
	}
}
