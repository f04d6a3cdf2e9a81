package admin

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	logtest "github.com/sirupsen/logrus/hooks/test"
)

func askHook(h http.Handler, method, path, authorization string) int {
	r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
	r.Header.Set("Authorization", authorization)
	h.ServeHTTP(w, r)
	return w.Code
}

func TestDrainHookRefusesAndLogsRequestsWithoutItsToken(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		token, method, authorization string
		want                         int
	}{
		{token, "GET", "", 401},
		{token, "GET", "Bearer other", 401},
		{token, "GET", token, 401},
		{token, "HEAD", "Bearer " + token, 405},
		{"", "GET", "", 401},
		{"", "GET", "Bearer ", 401},
	} {
		sidecar := &far{}
		log, lines := logtest.NewNullLogger()
		got := askHook(WithDrainHook(nil, sidecar, c.token, log), c.method, "/drain", c.authorization)
		if got != c.want || sidecar.draining || len(lines.AllEntries()) != 1 {
			t.Errorf("%+v: status %d, draining %v, %d log lines", c, got, sidecar.draining, len(lines.AllEntries()))
		}
	}
}

func TestDrainHookAcceptsItsTokenAfterManyInvalidOnes(t *testing.T) {
	t.Parallel()
	sidecar := &far{}
	log, _ := logtest.NewNullLogger()
	h := WithDrainHook(StatusHandler(sidecar, http.NotFoundHandler()), sidecar, token, log)
	for range 3 * failuresPerSecond {
		askHook(h, "GET", "/drain", "Bearer other")
	}
	if got := askHook(h, "GET", "/drain", "Bearer "+token); got != 200 || !sidecar.draining {
		t.Errorf("status %d, draining %v", got, sidecar.draining)
	}
	for path, want := range map[string]int{"/undrain": 404, "/status": 404, "/readyz": 200} {
		if got := askHook(h, "GET", path, "Bearer "+token); got != want {
			t.Errorf("%s: status %d, want %d", path, got, want)
		}
	}
}

func TestDrainHookReportsThatThereIsNothingToDrain(t *testing.T) {
	t.Parallel()
	log, lines := logtest.NewNullLogger()
	got := askHook(WithDrainHook(nil, &far{refuses: errors.New("no app")}, token, log), "GET", "/drain", "Bearer "+token)
	if got != 422 || lines.LastEntry().Data["reason"] != "no app" {
		t.Errorf("status %d, log %v", got, lines.LastEntry())
	}
}
