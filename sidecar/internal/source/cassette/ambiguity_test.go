package cassette

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestAHeaderThatSelectsTheUserAndIsNotComparedIsReported(t *testing.T) {
	t.Parallel()
	for _, header := range []string{"Stripe-Account", "Cookie"} {
		var w warnings
		api := service(func(r *Request) *Response { return text(200, valueOf(r.Header, header)) })
		o := Options{File: filepath.Join(t.TempDir(), "a.har"), Warn: w.add}
		ask := func(o Options, users ...string) {
			w = nil
			run(t, o, func(c *Cassette) {
				for _, user := range users {
					api.send(t, c, with(get("/me"), header, "user="+user))
				}
			})
		}
		ask(o.in(Record), "ann", "bob")
		ask(o.in(Play), "ann", "bob", "random")
		w.expect(t)

		ignoring := o.in(Play)
		ignoring.Ignore = []string{header}
		ask(ignoring, "bob")
		w.expect(t)

		for _, mode := range []Mode{Play, Record} {
			ask(o.in(mode), "bob")
			w.expect(t, "header:"+header)
		}
	}
}

func TestASharedTokenDoesNotHideADifferentLogin(t *testing.T) {
	t.Parallel()
	var got *Response
	api, o := accounts(new(int)), Options{File: filepath.Join(t.TempDir(), "a.har")}
	for _, user := range []string{"ann", "bob"} {
		run(t, o.in(Auto), func(c *Cassette) {
			login := func(name string) string {
				return strings.Split(string(api.send(t, c, get("/login/"+name)).Body), `"`)[3]
			}
			got = api.send(t, c, with(with(get("/me"), "X-App-Token", login("app")), "Authorization", "Bearer "+login(user)))
		})
	}
	if !strings.Contains(string(got.Body), "after a login that this request does not have") {
		t.Errorf("bob gets %s", got.Body)
	}
}
