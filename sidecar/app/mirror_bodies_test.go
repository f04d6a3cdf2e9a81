package app_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/admin"
)

// migration is a sidecar that mirrors each request, with the first segment of its path as the rule.
type migration struct {
	reader
	old, next *backend
	metrics   reader
}

func startMigration(t *testing.T, settings string) migration {
	t.Helper()
	const script = "function route(req) { return { cluster: 'one', rule: req.path.split('/')[1], mirror: { cluster: 'two', ignore: ['at'] } } }"
	m, listeners := migration{old: newBackend(t, "one"), next: newBackend(t, "two")}, new(status)
	m.sidecar = startScript(t, script, twoClusters([]*backend{m.old}, []*backend{m.next}, seldom)+withStatus+settings, listeners.option)
	m.metrics, m.address = reader{sidecar: m.sidecar, address: listeners.addresses[1]}, listeners.addresses[2]
	return m
}

const withPlainAdmin = "admin: { listen: '127.0.0.1:0' }\n"

func sends(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
}

func (m migration) verify() (v admin.Verification) {
	m.t.Helper()
	if err := json.Unmarshal([]byte(m.read("/verify/mirror", "open-sesame")), &v); err != nil {
		m.t.Fatal(err)
	}
	return v
}

func (m migration) reset() {
	m.t.Helper()
	request, _ := http.NewRequest(http.MethodPost, "http://"+m.address+"/verify/reset", nil)
	request.Header.Set("Authorization", "Bearer open-sesame")
	if a, err := m.do(request); err != nil || a.status != http.StatusOK {
		m.t.Fatal(a, err)
	}
}

func (m migration) expectRefusal(reason string) {
	m.t.Helper()
	if v := m.verify(); v.OK || !strings.Contains(strings.Join(v.Reasons, "\n"), reason) {
		m.t.Errorf("want %q, got %+v", reason, v)
	}
}

func TestDifferencesOfBodiesAreGroupedByRuleAndField(t *testing.T) {
	t.Parallel()
	m := startMigration(t, withPlainAdmin)
	m.old.does(sends(`{"at":1,"items":[{"price":"19.80"},{"price":"5.00"}]}`))
	m.next.does(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/good") {
			sends(`{"items":[{"price":"19.80"},{"price":"5.00"}],"at":2}`)(w, r)
		} else {
			sends(`{"at":2,"items":[{"price":1980},{"price":500}]}`)(w, r)
		}
	})
	for _, path := range []string{"/cart/1", "/orders/1", "/orders/2", "/orders/3", "/orders/4", "/orders/good"} {
		m.ask(path, [2]string{"X-Request-Id", "id" + strings.ReplaceAll(path, "/", "-")})
	}
	m.expectRefusal("mirror two: 5 with another body")
	got, groups := m.mirrorOf(), ""
	for _, d := range got.Bodies.Differences {
		groups += fmt.Sprintf("%s %s: %s; %d of %d, %d samples\n", d.Rule, d.Field, d.Text, d.Requests, d.Of, len(d.Samples))
	}
	if want := "orders items[].price: a text, but a number in two; 4 of 5, 3 samples\ncart items[].price: a text, but a number in two; 1 of 1, 1 samples\n"; groups != want {
		t.Errorf("got\n%swant\n%s", groups, want)
	}
	if got.Same != 6 || got.Different != 0 || got.Bodies.BodyCounts != (admin.BodyCounts{Same: 1, Different: 5}) {
		t.Errorf("got %+v", got)
	}
	for id, want := range map[string]string{
		"id-cart-1":      "two: responded 200 with another body: items[].price: a text, but a number in two",
		"id-orders-good": "two: responded 200 with the same body",
	} {
		eventually(t, "explain says: "+want, func() bool {
			e, err := m.ExplainRecorded(id)
			return err == nil && e.Exchange != nil && e.Exchange.Mirror == want
		})
	}
	m.reset()
	const metric = `outrider_script_mirrored_bodies_total{cluster="two",result="different",rule="orders"} 4`
	if got := m.mirrorOf(); got.Same != 6 || got.Bodies.Different != 0 || !strings.Contains(m.metrics.read("/metrics", ""), metric) {
		t.Errorf("a reset has to clear the bodies, but neither the statuses nor the metrics: %+v", got)
	}
}

func TestKeysOfABodyNeedTheTokenAndItsValuesAlsoOverrides(t *testing.T) {
	t.Parallel()
	for settings, showsValues := range map[string]bool{withPlainAdmin: false, withAdmin: true} {
		m := startMigration(t, settings)
		m.old.does(sends(`{"ann@example.com":"Rome","password":{"old":"hunter2"},"note":"use sk_live_4eC39HqLyjWDarjt","card":{"pin":"hunter2"}}`))
		m.next.does(sends(`{"ann@example.com":"Paris","password":{"old":""},"note":""}`))
		m.get("/")
		for _, path := range []string{"/verify/mirror", "/status", "/events"} {
			with, without := m.read(path, "open-sesame"), m.read(path, "")
			if path != "/events" && (!strings.Contains(with, "ann@example.com") || strings.Contains(with, "Paris") != showsValues) {
				t.Errorf("%s with the token and %s: %s", path, settings, with)
			}
			if strings.Contains(with, "hunter2") || strings.Contains(with, "sk_live_") || strings.Contains(without, "ann@") || strings.Contains(without, "Paris") {
				t.Errorf("%s shows too much:\n%s\n%s", path, with, without)
			}
		}
	}
}

func TestGroupsAndRulesOfAMirrorAreBounded(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		m := startMigration(t, withPlainAdmin)
		for i := range 100 {
			m.get(fmt.Sprint("/rule", i))
		}
		bodies := m.verify().Mirrors[0].Bodies
		series := strings.Count(m.metrics.read("/metrics", ""), `mirrored_bodies_total{cluster="two",result="different"`)
		if len(bodies.Differences) != 50 || !bodies.More || bodies.Different != 100 || series != 65 {
			t.Errorf("%d groups, more: %t, %d different, %d series", len(bodies.Differences), bodies.More, bodies.Different, series)
		}
	})
}

func TestVerifyWaitsForCopiesAndPassesOnlyOnProof(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		m := startMigration(t, withPlainAdmin)
		late := func(body string) http.HandlerFunc {
			return func(w http.ResponseWriter, r *http.Request) { time.Sleep(5 * time.Second); sends(body)(w, r) }
		}
		m.expectRefusal("no response was compared")
		m.next.does(late("one"))
		m.get("/healthz")
		m.expectRefusal("no response was compared")

		m.next.does(late("other"))
		m.get("/")
		m.expectRefusal("1 with another body")

		m.get("/") // its copy is still under way at the reset
		time.Sleep(time.Second)
		m.reset()
		m.next.does(late("one"))
		m.get("/")
		if v := m.verify(); !v.OK || v.Mirrors[0].Same != 1 {
			t.Errorf("got %+v", v)
		}

		for reason, next := range map[string]http.HandlerFunc{
			"1 with another status":               http.NotFound,
			"1 without a response":                func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
			"1 with a body that was not compared": sends(strings.Repeat("x", 2<<20)),
		} {
			m.reset()
			m.next.does(next)
			m.get("/")
			m.expectRefusal(reason)
		}
		m.reset()
		post(t, m.client, "http://"+m.addr+"/", strings.Repeat("x", 2<<20), true)
		m.expectRefusal("1 not sent")

		m.reset()
		m.old.die()
		m.get("/")
		m.expectRefusal("1 not sent, because the request itself got no response")
	})
}

func TestAFileIsComparedWhileItsClientGetsItCompressed(t *testing.T) {
	t.Parallel()
	folder, err := filepath.Abs("../../docs/reference") // a new file would not be cached in its compressed form
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(filepath.Join(folder, "scripts.md"))
	if err != nil {
		t.Fatal(err)
	}
	text, next := string(content), newBackend(t, "next")
	next.does(sends(text))
	s := startScript(t, "function route() { return { cluster: 'one', mirror: 'two' } }",
		fmt.Sprintf("listen: [{ address: '127.0.0.1:0', compress: true }]\nclusters:\n  one: { folder: %q }\n  two: { backends: %s }\n", folder, list(next)))
	for range 10 {
		if a := s.get("/scripts.md"); a.body != text {
			t.Fatalf("got %d with %d bytes", a.status, len(a.body))
		}
	}
	eventually(t, "the bodies are the same", func() bool { return s.mirrorOf().Bodies.Same == 10 })
}
