package proxy_test

import (
	"strings"
	"testing"

	"outrider/sidecar/proxy"
)

// subrequestWith returns the response to a subrequest with these fields, and what its backend has received.
func subrequestWith(t *testing.T, fields ...[2]string) (response, sent string) {
	up := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(up))
	sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
		text, err := r.Ask(sc.cluster, proxy.Question{Method: "GET", Target: "/auth", Header: fields})
		if err != nil {
			t.Error(err)
		}
		return says(string(text))
	}})
	return sc.ask(t, getRoot).body, up.got()
}

func TestSubrequestHasTheHostOfTheRequestUnlessItNamesOne(t *testing.T) {
	t.Parallel()
	for host, field := range map[string][2]string{"a": {"X-User", "ann"}, "auth": {"host", "auth"}} {
		response, sent := subrequestWith(t, field)
		if !strings.HasPrefix(response, "HTTP/1.1 200") || !strings.Contains(strings.ToLower(sent), "\nhost: "+host+"\r") {
			t.Errorf("with %s, the backend got %q, and the router %q", field, sent, response)
		}
	}
}

func TestSubrequestWithTwoSpellingsOfAFieldIsRefused(t *testing.T) {
	t.Parallel()
	response, sent := subrequestWith(t, [2]string{"X-User", "ann"}, [2]string{"X_User", "bob"})
	if !strings.HasPrefix(response, "HTTP/1.1 400") || sent != "" {
		t.Errorf("the backend got %q, and the router %q", sent, response)
	}
}
