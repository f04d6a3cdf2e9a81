package scripting

import (
	"strings"
	"testing"
)

func TestAGuardDoesNotLoadIfAComparisonKeepsItsCheckOutOfReach(t *testing.T) {
	for test, isRefused := range map[string]bool{
		"req.path.startsWith('/admin/*')":                       true,
		"req.path.startsWith('admin') && req.method === 'POST'": true,
		"req.path === '/admin?all'":                             true,
		"req.cleanPath === '/café'":                             true,
		"/^\\/café/.test(req.path)":                             true,
		"['10.0.0.0/8', '192.168.*'].includes(req.ip)":          true,
		"['/a/*', 'b'].some((p) => req.path.startsWith(p))":     true,
		"req.host === 'Admin.Example.com'":                      true,
		"req.host === '*.corp.example'":                         true,
		"req.headers.host === 'corp.example.'":                  true,

		"req.host !== 'Corp.example'":                               false, // it refuses everybody, which nobody misses
		"req.path.startsWith('/admin/*') || req.ipIn('10.0.0.0/8')": false,
		"['/a/*', '/b'].some((p) => req.path.startsWith(p))":        false,
		"['/a/*', ...ctx.data].some((p) => req.path.startsWith(p))": false,
		"['10.0.0.0/8'].concat(ctx.data).includes(req.ip)":          false,
		"/^\\/(café|admin)/.test(req.path)":                         false,
		"req.path.startsWith('admin', 1)":                           false,
		"req.path.slice(1).startsWith('admin')":                     false,
		"req.path.includes('admin')":                                false,
	} {
		strict := func(o *Options) { o.RejectIneffective, o.Data = true, []byte(`["/c"]`) }
		if _, err := tryLoad(t, route("if ("+test+") return "+forbidden+"; return 'one'"), guarding, strict); (err != nil) != isRefused ||
			isRefused && !strings.Contains(err.Error(), "never refuses") {
			t.Errorf("%s: got %v", test, err)
		}
		if s := load(t, route("return "+test+" ? 'two' : 'one'"), guarding, strict); isRefused && len(s.Warnings()) == 0 {
			t.Errorf("%s: no warning where it only routes", test)
		}
	}
}

func TestADeadRedirectRefusesAGuardOnlyIfItChecksSomething(t *testing.T) {
	for body, isRefused := range map[string]bool{
		"if (req.path.startsWith('/old/*')) return moved;":                           false,
		"if (req.path.startsWith('/old/*')) return { respond: { status: 410 } };":    false,
		"if (req.path.startsWith('/admin/*') && !req.cookies.s) return moved;":       true,
		"if (req.path.startsWith('/admin/*')) { if (!req.cookies.s) return moved; }": true,
	} {
		if _, err := tryLoad(t, "const moved = { respond: { status: 302 } };"+route(body+" return 'one'"), asAtAStart); (err != nil) != isRefused {
			t.Errorf("%s: got %v", body, err)
		}
	}
}
