package app_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

const apiKey = "k7Qw2Zr9Lm4Xv8Tb"

// A reader reads the admin API of a sidecar that has a script with tests.
type reader struct {
	*sidecar
	address, script string
}

func startForReaders(t *testing.T, also string) reader {
	t.Helper()
	script, listeners := filepath.Join(t.TempDir(), "route.js"), new(status)
	writeFile(t, script, routeTo("one"))
	backends := newBackends(t, "one-a")
	s := start(t, twoClusters(backends, backends, seldom)+fmt.Sprintf("admin: { listen: '127.0.0.1:0' }\nscript: { file: %q }\n", script)+also, listeners.option)
	return reader{s, listeners.addresses[1], script}
}

// read returns a response, or the first event of a stream. token may be empty.
func (r reader) read(path, token string) string {
	r.t.Helper()
	request, _ := http.NewRequest(http.MethodGet, "http://"+r.address+path, nil)
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := r.client.Do(request)
	if err != nil {
		r.t.Fatal(err)
	}
	defer response.Body.Close()
	var text []byte
	if path == "/events" {
		text, err = bufio.NewReader(response.Body).ReadBytes('\n')
	} else {
		text, err = io.ReadAll(response.Body)
	}
	if err != nil || response.StatusCode != http.StatusOK {
		r.t.Fatalf("%s: %s, %v", path, response.Status, err)
	}
	return string(text)
}

// wantKeyOnlyWithToken waits until the responses have an error with its line, and then reads them without the token.
func (r reader) wantKeyOnlyWithToken(position string, paths ...string) {
	r.t.Helper()
	for _, path := range paths {
		eventually(r.t, path+" quotes the line", func() bool { return strings.Contains(r.read(path, "open-sesame"), apiKey) })
		for _, token := range []string{"", "wrong"} {
			if text := r.read(path, token); strings.Contains(text, apiKey) || !strings.Contains(text, position) {
				r.t.Errorf("with the token %q, %s should have %q without its line:\n%s", token, path, position, text)
			}
		}
	}
}

func TestOnlyHoldersOfTheTokenSeeTheLineOfARefusedFile(t *testing.T) {
	t.Parallel()
	const (
		badSetting = "log: { levell: info } # " + apiKey + "\n"
		badScript  = "const = '" + apiKey + "';\n"
	)
	for name, c := range map[string]struct{ setting, script, position string }{
		"configuration":                 {badSetting, routeTo("one"), "outrider.yaml:"},
		"script":                        {"", badScript, "route.js:1:7"},
		"a message that quotes a value": {"trusted_proxies: [" + apiKey + "]\n", routeTo("one"), "outrider.yaml:"},
		"top-level code that throws":    {"", "throw new Error('" + apiKey + "');\n" + routeTo("one"), "route.js:1:"},
		"both":                          {badSetting, badScript, "outrider.yaml:"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startForReaders(t, "")
			good := r.text()
			writeFile(t, r.script, c.script)
			r.write(good + c.setting)
			if r.Reload(t.Context(), admin.Manual) == nil {
				t.Fatal("the files are accepted")
			}
			r.wantKeyOnlyWithToken(c.position, "/config", "/status", "/verify", "/events")

			eventually(t, "the refusal is among the changes", func() bool { return strings.Contains(fmt.Sprint(r.Changes(admin.Operator)), c.position) })
			writeFile(t, r.script, routeTo("one"))
			r.write(good)
			if err := r.Reload(t.Context(), admin.Manual); err != nil {
				t.Fatal(err)
			}
			r.wantKeyOnlyWithToken(c.position, "/events")
		})
	}
}

func TestOnlyHoldersOfTheTokenSeeTheLineOfABrokenTest(t *testing.T) {
	t.Parallel()
	r := startForReaders(t, "")
	writeFile(t, filepath.Join(filepath.Dir(r.script), "route.test.yaml"), "- { request: GET /, headers: { X-Key: "+apiKey+" }, expekt: {} }\n")
	r.wantKeyOnlyWithToken("route.test.yaml:1:", "/status", "/verify", "/events")
}

func TestOnlyHoldersOfTheTokenSeeWhyATestOrACallHasFailed(t *testing.T) {
	t.Parallel()
	r := startForReaders(t, "")
	r.saveScript("function route(req) { if (req.path === '/bad') throw new Error('the note is ' + 'k7Qw2Zr9'.concat('Lm4Xv8Tb')); return 'one'; }")
	r.get("/bad")
	r.wantKeyOnlyWithToken("route.js:1:", "/status", "/verify", "/events")

	r = startForReaders(t, "")
	writeFile(t, filepath.Join(filepath.Dir(r.script), "route.test.yaml"), "- { name: "+apiKey+", request: GET /, expect: two }\n")
	r.wantKeyOnlyWithToken("route.test.yaml:1:", "/status", "/verify", "/events")
}

func TestConfigMasksTheQueryOfAKeySet(t *testing.T) {
	t.Parallel()
	keys := "http://" + newBackend(t, "issuer").addr + "/jwks"
	r := startForReaders(t, fmt.Sprintf("tokens: { users: { issuer: https://id.example, audience: shop, keys: '%s?key=%s' } }\n", keys, apiKey))
	for _, path := range []string{"/config", "/status"} {
		// The status names the URL only once a fetch has failed.
		eventually(t, path+" names the URL", func() bool { return strings.Contains(r.read(path, "open-sesame"), keys) })
		if text := r.read(path, "open-sesame"); strings.Contains(text, apiKey) || !strings.Contains(text, keys+"?xxxxx") {
			t.Errorf("%s is %s", path, text)
		}
	}
}
