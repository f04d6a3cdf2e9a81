package appenv

import (
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/config"
)

const proxy = "127.0.0.1:6186"

func TestVariablesKeepWhatTheUserHasSet(t *testing.T) {
	got := Variables(Settings{Proxy: proxy, HTTP: true, Before: []string{
		"no_proxy=.corp, localhost", "NO_PROXY=10.0.0.0/8,db", "KUBERNETES_SERVICE_HOST=10.96.0.1",
		`JAVA_TOOL_OPTIONS=-Xmx1g -Dhttp.nonProxyHosts="old.*|db"`,
	}})
	for name, want := range map[string][2]string{
		"HTTP_PROXY":  {"http://" + proxy, "6186"},
		"https_proxy": {"http://" + proxy, "6186"},
		"NO_PROXY":    {"localhost,127.0.0.1,::1,", ",10.96.0.1,.corp,10.0.0.0/8,db"},
		javaVariable:  {`-Xmx1g -Dhttp.nonProxyHosts="old.*|db" -Dhttp.proxyHost=127.0.0.1 `, "|10.96.0.1|*.corp|db|*.db|old.*"},
	} {
		if value := Lookup(got, name); !strings.HasPrefix(value, want[0]) || !strings.HasSuffix(value, want[1]) {
			t.Errorf("%s=%s, want %s...%s", name, value, want[0], want[1])
		}
	}
	if files := TrustedFiles(got); files != nil {
		t.Errorf("without a bundle, the app's roots are replaced by %v", files)
	}
}

func TestSettingTheVariablesTwiceChangesNothing(t *testing.T) {
	s := Settings{Proxy: proxy, HTTP: true, Bundle: "/ca.pem", Before: []string{"no_proxy=a,.b", "JAVA_TOOL_OPTIONS=-Xmx1g"}}
	once := Variables(s)
	s.Before = append(s.Before, once...)
	if twice := Variables(s); !slices.Equal(once, twice) {
		t.Errorf("first %q\nthen  %q", once, twice)
	}
}

func TestWithoutHTTPOnlyHTTPSIsProxied(t *testing.T) {
	got := strings.ToLower(strings.Join(Variables(Settings{Proxy: proxy}), "\n"))
	if strings.Contains(got, "http_proxy") || strings.Contains(got, "http.proxy") || !strings.Contains(got, "https_proxy") {
		t.Error(got)
	}
}

func TestAListenerOnAllAddressesIsReachedOnLoopback(t *testing.T) {
	for listen, want := range map[string]string{":1": "127.0.0.1:1", "[::]:1": "127.0.0.1:1", "[::1]:1": "[::1]:1", "10.0.0.1:1": "10.0.0.1:1"} {
		if got := LocalAddress(listen); got != want {
			t.Errorf("%s: got %s", listen, got)
		}
	}
}

func TestAnEntryThatHidesAClusterIsReported(t *testing.T) {
	c := &config.Config{Clusters: []config.Cluster{
		{Name: "app", Backends: []config.Backend{{Host: "localhost", Port: 3000}}},
		{Name: "near", Backends: []config.Backend{{Host: "127.0.0.1", Port: 8001}}},
		{Name: "pay", Backends: []config.Backend{{Host: "api.pay.example", Port: 443}, {Host: "10.1.2.3", Port: 443}}},
	}}
	for entry, want := range map[string]int{
		"": 0, "localhost,127.0.0.1": 0, "y.example": 0, "api.pay.example:80": 0, "10.2.0.0/16": 0, ".": 0,
		"pay": 1, "API.pay.example": 1, ".example": 1, "*.pay.example": 1, "pay.example:443": 1, "10.0.0.0/8": 1, "*": 2,
	} {
		if got := Warnings(c, []string{"NO_PROXY=" + entry}); len(got) != want {
			t.Errorf("%q: %q", entry, got)
		}
	}
	c.Cluster("near").Intercept = true
	if got := Warnings(c, nil); len(got) != 1 || !strings.Contains(got[0], "http://near/") {
		t.Errorf("an intercepted cluster on loopback: %q", got)
	}
}
