package scripting

import (
	"strings"
	"testing"
)

func TestAMirrorIsTheNameOfAnotherCluster(t *testing.T) {
	for returned, want := range map[string]string{
		"{ cluster: 'one', mirror: 'two' }":                                 "one two",
		"{ cluster: 'one', mirror: null }":                                  "one ",
		"{ cluster: 'one', mirror: 'one' }":                                 "one ",
		"{ cluster: { one: 0, two: 1 }, mirror: 'two' }":                    "two ",
		"{ cluster: 'one', mirror: 'tow' }":                                 `there is no cluster "tow"; did you mean "two"? (mirror)`,
		"{ cluster: 'one', mirror: '' }":                                    `mirror is the string ""; expected a cluster name`,
		"{ cluster: 'one', mirror: ['two'] }":                               "mirror is an array; expected a cluster name",
		"{ respond: { status: 200 }, mirror: 'two' }":                       "with respond and mirror, which requires a cluster",
		"{ one: 0, mirror: 1 }":                                             `there is no cluster "mirror"`, // weights, as before there was a mirror
		"{ cluster: 'one', mirror: 'two', on: { 429: 'two', 500: 'one' } }": "one two",

		"{ cluster: 'one', mirror: { cluster: 'two', ignore: ['at', 'items[].id', '*'] } }":         "one two at items[].id *",
		"{ cluster: 'one', mirror: { cluster: 'two' } }":                                            "one two",
		"{ cluster: 'one', mirror: { cluster: null, ignore: ['at'] } }":                             "one ",
		"{ cluster: 'one', mirror: { ignore: ['at'] } }":                                            "mirror.cluster is undefined; expected a cluster name",
		"{ cluster: 'one', mirror: { cluster: 'two', ignores: [] } }":                               `mirror has the unknown key "ignores"`,
		"{ cluster: 'one', mirror: { cluster: 'two', ignore: 'at' } }":                              `mirror.ignore is the string "at"; expected a list`,
		"{ cluster: 'one', mirror: { cluster: 'two', ignore: [/at/] } }":                            "mirror.ignore[0] is ",
		"{ cluster: 'one', mirror: { cluster: 'two', ignore: ['a', 'items[0]' + '.id'.slice()] } }": `mirror.ignore[1] is the string "items[0].id"; write [] for the items`,
		"{ cluster: 'one', mirror: { cluster: 'two', ignore: Array(101).fill('a') } }":              "mirror.ignore has 101 paths",
	} {
		s := load(t, "function route() { return "+returned+"; }")
		d := s.Route(get("/"))
		got := d.Cluster + " " + d.MirrorCluster()
		if d.Mirror != nil {
			got += " " + strings.Join(d.Mirror.Ignore, " ")
		}
		if d.Err != nil {
			got = d.Err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", returned, got, want)
		}
	}
}

func TestAMirrorStaysAfterAResponse(t *testing.T) {
	s := load(t, "function route() { return { cluster: 'one', mirror: 'two', on: { 429: 'one', 500: 'two', 503: { respond: {} } } }; }")
	d := s.Route(get("/"))
	for status, want := range map[int]string{429: "two", 500: "", 503: ""} {
		if next, ok := d.React(status); !ok || next.MirrorCluster() != want {
			t.Errorf("after %d the mirror is %q, want %q", status, next.MirrorCluster(), want)
		}
	}
}

func TestInvalidMirrorsAreReportedAtLoad(t *testing.T) {
	s := load(t, `function route(req) {
  if (req.path === '/a') return { cluster: 'one', mirror: 5 };
  if (req.path === '/b') return { cluster: 'one', mirror: req.query.a ? 'two' : 'tow' };
  if (req.path === '/c') return { cluster: 'one', mirror: { cluster: 'too', ignore: [req.path] } };
  if (req.path === '/d') return { cluster: 'one', mirror: { cluster: req.query.to, ignore: [5] } };
  return { cluster: 'one', mirror: ['two'] };
}`)
	logged := ""
	for _, e := range s.logs.AllEntries() {
		logged += e.Message + "\n"
	}
	for _, want := range []string{
		"route.js:2:59: returning this fails the request: mirror is the number 5; expected a cluster name",
		`route.js:3:81: route returns "tow", which is not a cluster; did you mean "two"?`,
		`route.js:4:70: route returns "too", which is not a cluster`,
		`returning this fails the request: mirror.ignore[0] is the number 5; expected a path`,
		"route.js:6:36: returning this fails the request: mirror is an array",
	} {
		if !strings.Contains(logged, want) {
			t.Errorf("the log lacks %s:\n%s", want, logged)
		}
	}
}

func TestMistakesInAMirrorAreFoundWhereverItIsWritten(t *testing.T) {
	for _, code := range []string{
		"function route(req) { return { cluster: 'one', mirror: req.query.a ? MIRROR : null }; }",
		"const next = MIRROR; const route = (req) => ({ cluster: 'one', mirror: req.method === 'GET' ? next : null });",
		"const mirror = MIRROR; function copied() { return { cluster: 'one', mirror }; } function route() { return copied(); }",
	} {
		_, err := tryLoad(t, strings.Replace(code, "MIRROR", "{ cluster: 'two', ignore: ['at', 'items[*].id'] }", 1))
		if err == nil || !strings.Contains(err.Error(), `route.js:1:`) || !strings.Contains(err.Error(), `malformed path "items[*].id"; write []`) {
			t.Errorf("%s: %v", code, err)
		}
		if logged := load(t, strings.Replace(code, "MIRROR", "{ cluster: 'tow' }", 1)).messages(); strings.Count(logged, `"tow", which is not a cluster`) != 1 {
			t.Errorf("%s: %s", code, logged)
		}
	}
	load(t, "const rule = { cluster: 'one', ignore: ['/health'] }; function route() { return { cluster: rule.cluster, mirror: 'two' }; }")
}
