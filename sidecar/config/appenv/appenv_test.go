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
	s := Settings{Proxy: proxy, HTTP: true, Bundle: "/ca.pem", Module: "/a b.cjs", TrustStore: "/a b.p12", Before: []string{"no_proxy=a,.b", "NODE_OPTIONS=-r x", "JAVA_TOOL_OPTIONS=-Xmx1g"}}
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

func TestAJavaExceptionThatHidesAClusterIsReported(t *testing.T) {
	c := &config.Config{Clusters: []config.Cluster{
		{Name: "near", Backends: []config.Backend{{Host: "127.0.0.1", Port: 8001}}},
		{Name: "pay", Backends: []config.Backend{{Host: "api.pay.example", Port: 443}}},
	}}
	for patterns, want := range map[string]int{"localhost|127.*|[::1]": 0, "pay.example": 0, "a|*.PAY.example": 1, "api.*": 1, "pay": 1} {
		if got := Warnings(c, []string{"JAVA_TOOL_OPTIONS=-Dhttp.nonProxyHosts=" + patterns}); len(got) != want {
			t.Errorf("%q: %q", patterns, got)
		}
	}
}

func TestTheNameOfAServiceHidesNoDomain(t *testing.T) {
	c := &config.Config{Service: &config.Service{Calls: []config.Call{
		{Name: "ai", Address: "127.61.0.2:80"}, {Name: "shop", Address: "shop:81"}, {Name: "io"},
	}}}
	got := Variables(Settings{Proxy: proxy, Direct: CallHosts(c)})
	for host, want := range map[string]bool{"127.61.0.2": true, "api.vendor.ai": false, "my.shop": false, "sentry.io": false} {
		hides := func(entry string) bool { return matches(entry, host, 81) }
		if slices.ContainsFunc(userEntries(got), hides) != want {
			t.Errorf("%s with no_proxy=%s", host, Lookup(got, "no_proxy"))
		}
	}
}

func TestTheModuleForNodePrecedesTheAppsOptions(t *testing.T) {
	for module, want := range map[string]string{"/p.cjs": `--require=/p.cjs -r own`, `/a "b\.cjs`: `--require="/a \"b\\.cjs" -r own`, "": ""} {
		if got := Lookup(Variables(Settings{Proxy: proxy, Module: module, Before: []string{"NODE_OPTIONS=-r own"}}), nodeVariable); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTheModuleForNodeKnowsWhichAddressesAreIntercepted(t *testing.T) {
	shared := config.Backend{Host: "shared.example", Port: 443}
	got := clusterAddresses(&config.Config{Clusters: []config.Cluster{
		{Name: "app", Backends: []config.Backend{{Host: "localhost", Port: 3000}}},
		{Name: "orders", Discovered: true},
		{Name: "pay", Intercept: true, Backends: []config.Backend{{Host: "API.pay.example", Port: 8443}, shared}},
		{Name: "tax", Intercept: true, Backends: []config.Backend{shared}},
	}})
	want := []clusterAddress{
		{"pay", "pay", 80, true}, {"pay", "pay", 443, true}, {"pay", "api.pay.example", 8443, true}, {"pay", "pay", 8443, true},
		{"pay", "shared.example", 443, false}, {"tax", "tax", 80, true}, {"tax", "tax", 443, true},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestTheSidecarsTrustStoreTakesPrecedenceWhereverTheAppNamesItsOwn(t *testing.T) {
	const own = trustStoreOption + "=own.jks"
	for _, row := range []struct {
		before, command []string
		want            JavaStore
	}{
		{nil, []string{"java", "-jar", "app.jar"}, JavaStore{}},
		{[]string{"JAVA_TOOL_OPTIONS=" + own + " " + trustStoreOption + `Password="a b"`}, nil, JavaStore{Path: "own.jks", Password: "a b"}},
		{[]string{"JDK_JAVA_OPTIONS=" + own + " " + trustStoreOption + "Type=JCEKS"}, nil, JavaStore{Path: "own.jks", Type: "JCEKS"}},
		{[]string{"JAVA_TOOL_OPTIONS=" + own}, []string{"java", trustStoreOption + "=my store"}, JavaStore{Path: "my store"}},
		{nil, []string{"sh", "-c", "exec java '" + own + "' -jar app.jar"}, JavaStore{Path: "own.jks"}},
		{[]string{"_JAVA_OPTIONS=" + own}, []string{"java", trustStoreOption + "=other"}, JavaStore{Path: "own.jks"}},
	} {
		if got := OwnJavaStore(row.before, row.command); got != row.want {
			t.Errorf("%q %q: got %+v", row.before, row.command, got)
		}
		after := slices.Concat(row.before, Variables(Settings{Proxy: proxy, TrustStore: "/a b.p12", Before: row.before, Command: row.command}))
		if got := OwnJavaStore(after, row.command); got.Path != "/a b.p12" || got.Type == "JCEKS" {
			t.Errorf("with %q, Java uses %+v", after, got)
		}
	}
}

func TestJavasOwnExceptionsEndWithTheReferenceAroundThem(t *testing.T) {
	for options, want := range map[string]string{
		"${OPTIONS:--Dhttp.nonProxyHosts=own.test}": "|own.test",
		"-Dhttp.nonProxyHosts=${HOSTS:-own.test}":   "|${HOSTS:-own.test}",
	} {
		got := Lookup(Variables(Settings{Proxy: "127.0.0.1:6186", Before: []string{javaVariable + "=" + options}}), javaVariable)
		if !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %s", options, got)
		}
	}
}
