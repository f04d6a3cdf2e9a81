package scripting

import (
	"strings"
	"testing"
)

func TestAGuardCannotForwardAfterAnUnfinishedCheck(t *testing.T) {
	for verify, finishes := range map[string]bool{
		"async () => { throw new Error('no') }":             false,
		"async () => { await null; throw new Error('no') }": false,
		"() => Promise.reject(new Error('no'))":             false,
		"() => new Promise(() => {}).then(() => {})":        false,
		"async () => {}":          true,
		"() => Promise.resolve()": true,
	} {
		for _, isGuard := range []bool{true, false} {
			s := load(t, "Promise.resolve().then(() => {}); const verify = "+verify+`;
function route(req) {
  if (req.path === '/open') return 'one';
  try { verify() } catch { return { respond: { status: 401 } } }
  return req.path === '/refused' ? { respond: { status: 403 } } : 'one';
}`, oneWorker, func(o *Options) { o.Guard = isGuard })
			for _, path := range []string{"/open", "/", "/open", "/refused", "/open"} {
				d, fails := s.Route(get(path)), path == "/" && isGuard && !finishes
				if d.Outcome.Failed() != fails || fails && (d.Cluster != "" || !strings.Contains(d.Err.Error(), "req.token") || strings.HasPrefix(d.Err.Error(), "route.js: ")) {
					t.Errorf("%s, guard %v, %s: %s", verify, isGuard, path, wholeOf(d))
				}
			}
		}
	}
}

func TestAnUnfinishedCheckFailsOnEveryAttempt(t *testing.T) {
	for name, body := range map[string]string{
		"no cluster":   "verify()",
		"cached token": "if (!valid.has(req.path)) { verify(); valid.add(req.path) } return 'one'",
	} {
		s := load(t, "const valid = new Set(), verify = async () => { throw new Error('no') };"+route(body), oneWorker, asGuard)
		for attempt := range 3 {
			if d := s.Route(get("/")); d.Outcome != Exception || !strings.Contains(d.Err.Error(), "req.token") {
				t.Errorf("%s, attempt %d: %s", name, attempt, wholeOf(d))
			}
		}
	}
}
