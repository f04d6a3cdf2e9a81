package app_test

import (
	"net/http"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

const failsForOneTenant = `function route(req) {
  if (req.path === '/slow') return 'two';
  if (req.headers.get('x-tenant') === 'acme') throw new Error('no plan');
  return 'one';
}
`

func (s *sidecar) askFor(tenant, path string) {
	s.t.Helper()
	request, err := http.NewRequest(http.MethodGet, "http://"+s.addr+path, http.NoBody)
	if err != nil {
		s.t.Fatal(err)
	}
	request.Header.Set("X-Tenant", tenant)
	if _, err := s.do(request); err != nil {
		s.t.Fatal(err)
	}
}

func TestFailuresAreGroupedByReasonWithWhatTheyHaveInCommon(t *testing.T) {
	t.Parallel()
	one, two := newBackend(t, "one"), newBackend(t, "two")
	two.does(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	s := startScript(t, failsForOneTenant, twoClusters([]*backend{one}, []*backend{two}, seldom)+"admin: { listen: '127.0.0.1:0' }\n")
	s.awaitReady()
	for _, path := range []string{"/a", "/b", "/a", "/c"} {
		for _, tenant := range []string{"acme", "globex"} {
			s.askFor(tenant, path)
		}
	}
	s.askFor("globex", "/slow")
	var all []admin.FailureStatus
	eventually(t, "all failures to be recorded", func() bool {
		all, _ = s.Failures()
		return len(all) == 2 && all[1].Requests == 4
	})
	if f := all[0]; f.Cluster != "two" || f.Status != 503 || f.Requests != 1 || len(f.Backends) != 1 || f.Backends[0] != two.addr {
		t.Errorf("the latest failure is %+v", f)
	}
	f := all[1]
	if f.Cluster != "" || f.Status != 500 || !strings.Contains(f.Reason, "Error: no plan") || len(f.Samples) != 3 || f.Samples[0].Path != "/c" {
		t.Errorf("the script's failure is %+v", f)
	}
	if len(f.Common) != 1 || f.Common[0] != (admin.CommonInput{What: "header x-tenant", Value: "acme"}) {
		t.Errorf("they have in common %+v", f.Common)
	}
	s.ClearRequests()
	if all, err := s.Failures(); err != nil || len(all) != 0 {
		t.Errorf("after clearing there are %+v: %v", all, err)
	}
}

func TestWithoutARecordFailuresAreUnknown(t *testing.T) {
	t.Parallel()
	s := start(t, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+"script: { record: 0 }\n")
	if _, err := s.Failures(); err == nil || !strings.Contains(err.Error(), "script.record") {
		t.Errorf("the error is %v", err)
	}
}

func TestChangeHistoryListsBackendsScriptsAndReloads(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		one := newBackends(t, "one-a", "one-b")
		configuration := twoClusters(one, newBackends(t, "two"), "check: { type: tcp, interval: 50ms }") + "admin: { listen: '127.0.0.1:0' }\n"
		s := startScript(t, "function route() { return 'one'; }", configuration)
		s.awaitReady()
		await := func(kind, state, text string) {
			t.Helper()
			eventually(t, text, func() bool {
				for _, c := range s.Changes(admin.Operator) {
					if c.Kind == kind && c.State == state && strings.Contains(c.Text, text) && !c.At.IsZero() {
						return true
					}
				}
				return false
			})
		}
		await("sidecar", "ok", "the sidecar started")
		await("script", "ok", "of the script is active")
		one[0].die()
		await("backend", "bad", one[0].addr+" out: ")
		if err := s.Reload(t.Context(), admin.Manual); err != nil {
			t.Fatal(err)
		}
		await("config", "ok", "was reloaded")
		s.write(configuration + "nonsense: 1\n")
		if err := s.Reload(t.Context(), admin.Manual); err == nil {
			t.Fatal("nonsense is accepted")
		}
		await("config", "bad", "a reload was rejected: ")
		all := s.Changes(admin.Operator)
		for i := range all[1:] {
			if all[i+1].At.After(all[i].At) {
				t.Errorf("%+v is listed before the later %+v", all[i], all[i+1])
			}
		}
	})
}
