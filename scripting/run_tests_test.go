package scripting

import (
	"strings"
	"testing"
	"time"
)

// rootHost gives every test a request for the path /.
type rootHost struct{ clusters Clusters }

func (rootHost) Request(TestRequest) (Request, error)  { return get("/"), nil }
func (h rootHost) Clusters([]string) (Clusters, error) { return h.clusters, nil }

// failureOfTest returns why a test with this body fails.
func failureOfTest(t *testing.T, s *loadedScript, body string) (why string) {
	t.Helper()
	file := Source{Name: "route.test.js", Code: []byte("test('a', () => { " + body + " });")}
	err := s.RunTests(t.Context(), file, rootHost{s.options.Clusters}, func(r TestResult) {
		if r.Failure != nil {
			why = r.Failure.Got
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return why
}

func TestExceptionOfRouteFailsTheTestThatCallsIt(t *testing.T) {
	s := load(t, "function route() { throw new Error('broken'); }")
	if why := failureOfTest(t, s, "route(request('GET /'))"); !strings.Contains(why, "Error: broken") {
		t.Errorf("the failure is %q", why)
	}
}

func TestEndlessTestFailsWithItsDeadline(t *testing.T) {
	s := load(t, "function route() { return 'one'; }", func(o *Options) { o.Timeout = 200 * time.Millisecond })
	if why := failureOfTest(t, s, "for (;;);"); !strings.Contains(why, "ran past its deadline of 200ms") {
		t.Errorf("the failure is %q", why)
	}
}
