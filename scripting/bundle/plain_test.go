package bundle

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus/hooks/test"

	"outrider/scripting"
	"outrider/scripts"
)

// plainRequest is a random request, full of what the examples ask for.
type plainRequest struct {
	method, path, query, host, ip string
	header                        map[string]string
}

func (r *plainRequest) Method() string    { return r.method }
func (r *plainRequest) Path() string      { return r.path }
func (r *plainRequest) RawQuery() string  { return r.query }
func (r *plainRequest) Host() string      { return r.host }
func (*plainRequest) Scheme() string      { return "http" }
func (r *plainRequest) IP() string        { return r.ip }
func (*plainRequest) ID() string          { return "id-1" }
func (*plainRequest) Listener() string    { return "main" }
func (*plainRequest) TLS() *scripting.TLS { return nil }
func (r *plainRequest) HeaderNames() []string {
	var names []string
	for name := range r.header {
		names = append(names, name)
	}
	return names
}

func (r *plainRequest) Header(name string) (string, bool) {
	value, ok := r.header[strings.ToLower(name)]
	return value, ok
}

func drawRequest(rng *rand.Rand) *plainRequest {
	one := func(of ...string) string { return of[rng.IntN(len(of))] }
	r := &plainRequest{
		method: one("GET", "POST", "HEAD", "OPTIONS", "PUT"),
		path:   one("/", "/one/", "/one/x", "/one", "/one/archive/7", "/admin", "/public/../admin", "//admin/x", "/%61dmin", "/shop/", "/shop/x", "/users/17/avatar", "/users/x/avatar", "/checkout/pay", "/\xc3\xbc", ""),
		query:  one("", "", "v=1", "v=2", "v=3", "a=b&v=2", "v=%32", "v"),
		host:   one("acme.example.com", "globex.example.com", "localhost", "example.com", "nobody.example"),
		ip:     one("10.0.0.5", "192.0.2.10", "192.0.2.7", "2001:db8::1"),
		header: make(map[string]string),
	}
	for name, values := range map[string][]string{
		"cf-ipcountry": {"DE", "us", "fr", ""}, "x-country": {"AT", "xx"}, "x-stage": {"beta", "BETA", ""}, "x-priority": {"low", "high"},
		"accept": {"*/*", "application/vnd.shop.v2+json", "\xff"}, "cookie": {"user=ann", "canary=on", "canary=off; user=bob", "canary=\"on\"", "user=", ";;", "a=\xc3\xa4"},
	} {
		if rng.IntN(2) == 0 {
			r.header[name] = one(values...)
		}
	}
	return r
}

// plainClusters are clusters with this number of healthy backends of four.
type plainClusters map[string]int

func (plainClusters) Names() []string { return []string{"one", "two"} }

func (c plainClusters) Health(name string) (int, int, bool) {
	healthy, ok := c[name]
	return healthy, 4, ok
}

// loadBoth loads a script twice: as Go functions if that is possible, and in the engine.
func loadBoth(t *testing.T, file string, data []byte) (plain, engine *scripting.Script) {
	t.Helper()
	built, err := Build(file, Options{})
	if err != nil {
		t.Fatal(err)
	}
	log, _ := test.NewNullLogger()
	for _, traced := range []bool{false, true} {
		s, err := scripting.Load(built.Source, scripting.Options{Log: log, Clusters: plainClusters{"one": 4, "two": 4}, Timeout: 5 * time.Second, Data: data, TraceReturns: traced})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		if traced {
			engine = s
		} else {
			plain = s
		}
	}
	return plain, engine
}

// record is a decision with everything that it depends on.
func record(s *scripting.Script, r scripting.Request, seed uint64, health plainClusters) string {
	var read string
	decision := s.RouteWith(r, scripting.CallOptions{Now: time.Unix(1, 0), Seed: seed, Clusters: health, OnCall: func(n *scripting.Inputs, _ scripting.Decision) {
		inputs := reflect.ValueOf(n).Elem()
		for i := range inputs.NumField() {
			if name := inputs.Type().Field(i).Name; inputs.Field(i).CanInterface() && name != "Place" && name != "Trace" { // both come from TraceReturns
				value, err := json.Marshal(inputs.Field(i).Interface()) // the addresses of pointers differ
				if err != nil {
					read += " " + err.Error()
				}
				read += " " + name + "=" + strings.ReplaceAll(string(value), "null", "[]") // either is empty
			}
		}
	}})
	respond := ""
	if decision.Respond != nil {
		respond = fmt.Sprintf("%+v", *decision.Respond)
		decision.Respond = nil
	}
	return fmt.Sprintf("%+v %s\n%s", decision, respond, read)
}

func TestScriptsDecideTheSameAsGoFunctionsAndInTheEngine(t *testing.T) {
	folder := t.TempDir()
	if err := os.CopyFS(folder, scripts.Files); err != nil {
		t.Fatal(err)
	}
	data := []byte(`{ "name": "checkout-2", "share": 0.5, "paths": ["/checkout/", "/shop/"] }`)
	files := []string{filepath.Join(folder, "default.js")}
	err := filepath.WalkDir(filepath.Join(folder, "examples"), func(path string, d fs.DirEntry, err error) error {
		if ending := filepath.Ext(path); err == nil && !d.IsDir() && (ending == ".js" || ending == ".ts") && !strings.Contains(path, ".test.") && !strings.Contains(path, "tenants/") {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, starter := range []string{"demo", "starter", "starter/beside"} {
		files = append(files, filepath.Join("../../sidecar/cli", starter, "route.js"))
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			plain, engine := loadBoth(t, file, data)
			reason := plain.NeedsEngine()
			if name := filepath.Base(file); name == "forward-auth.ts" || name == "auth.ts" && strings.HasSuffix(reason, "the method ask") {
				return // a question to another cluster costs more than the engine
			}
			if strings.HasSuffix(reason, "a module of Node") {
				return
			}
			if reason != "" {
				t.Errorf("it needs the engine: %s", reason)
			}
			rng := rand.New(rand.NewPCG(1, 2))
			for range 2000 {
				r, seed := drawRequest(rng), rng.Uint64()|1
				health := plainClusters{"one": rng.IntN(5), "two": rng.IntN(5)}
				if got, want := record(plain, r, seed, health), record(engine, r, seed, health); got != want {
					t.Fatalf("%+v:\nGo functions %s\nthe engine   %s", r, got, want)
				}
			}
		})
	}
}
