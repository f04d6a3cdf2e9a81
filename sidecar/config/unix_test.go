package config

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestSocketPathsCountFromTheConfigurationFile(t *testing.T) {
	d := disk{files: fstest.MapFS{"etc/outrider/web.yaml": {Data: []byte(`
app: unix:run/app.sock
clusters: { one: { backends: ["unix:a.sock", "unix:///run/b.sock", { address: "unix:../c.sock" }, "unix:@abstract"] } }
`)}}}
	files := d.access()
	read := files.ReadFile
	files.ReadFile = func(path string) ([]byte, error) { return read(strings.TrimPrefix(path, "/")) }
	c, err := Load(Source{File: "/etc/outrider/web.yaml", Files: files})
	c = valid(t, c, err)
	var got []string
	for _, b := range slices.Concat(c.Cluster("one").Backends, c.Cluster("app").Backends) {
		got = append(got, b.Address())
	}
	want := []string{"unix:/etc/outrider/a.sock", "unix:/run/b.sock", "unix:/etc/c.sock", "unix:@abstract", "unix:/etc/outrider/run/app.sock"}
	if !slices.Equal(got, want) || c.App != want[4] {
		t.Errorf("%q, and the app is %s; want %q", got, c.App, want)
	}
}

func TestAListenerCanBeAUnixSocket(t *testing.T) {
	for text, want := range map[string]Listener{
		"unix:/run/o.sock": {Address: "unix:/run/o.sock", Mode: 0o660},
		"unix:run/o.sock":  {Address: "unix:run/o.sock", Mode: 0o660},
		`[{ address: "unix:///run/o.sock", mode: "0606" }]`: {Address: "unix:/run/o.sock", Mode: 0o606},
		`[{ address: "unix:@outrider" }]`:                   {Address: "unix:@outrider", Mode: 0o660},
	} {
		for _, env := range [][]string{nil, {"OUTRIDER_LISTEN=" + text}} {
			file := clusterOne("trusted_proxies: [unix]\n")
			if env == nil {
				file += "listen: " + text + "\n"
			}
			c, err := loadText(file, env...)
			c = valid(t, c, err)
			if got := c.Listen[0]; got.Address != want.Address || got.Mode != want.Mode || got.Name != "main" || !c.TrustUnix {
				t.Errorf("%s %v: %+v", text, env, got)
			}
		}
	}
}

func TestAListenerOnAUnixSocketThatCannotWorkIsRefused(t *testing.T) {
	for text, says := range map[string]string{
		`listen: "unix:"`: "has no path",
		"listen: unix:/run/" + strings.Repeat("x", 103):                          "the socket path is 108 bytes long",
		"status: { listen: unix:/s }":                                            "only `listen` and backends can be Unix sockets",
		`listen: [{ address: ":80", mode: "0660" }]`:                             "only a Unix socket has a mode",
		`listen: [{ address: "unix:@a", mode: "0660" }]`:                         "a name in the abstract namespace has no file",
		`listen: [{ address: "unix:/a", mode: "0440" }]`:                         "needs write permission",
		`listen: [{ address: "unix:/a", mode: "0999" }]`:                         "is not a mode",
		`listen: [{ address: "unix:/a" }, { name: b, address: "unix:/b/../a" }]`: "unix:/a is already used by listen[0].address (unix:/a); choose another path",
		`listen: [{ address: "unix:/a", proxy_protocol: true }]`:                 "write trusted_proxies: [unix]",
		"app: unix:/a\nlisten: unix:/a":                                          "this sidecar's own listener",
	} {
		if _, err := loadText(text + "\n" + clusterOne("")); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v; want %q", text, err, says)
		}
	}
}

func TestASocketThatCannotWorkIsRefused(t *testing.T) {
	long := "/run/" + strings.Repeat("x", 103)
	for backend, says := range map[string]string{
		`["unix:"]`:                            `"unix:" has no path; write unix:/run/app.sock`,
		`["unix:` + long + `"]`:                "the socket path is 108 bytes long, but the operating system allows",
		`["unix:/a", "unix:/b/../a"]`:          "unix:/a is listed twice",
		`["unix:/a"], tls: true`:               "a Unix socket has no host name; write tls: { server_name: ... }",
		`["unix:/a"], tls: { server_name: b }`: "",
		`["unix:` + long[:107] + `"]`:          "",
	} {
		if strings.Contains(backend, long[:107]) && maxSocketPath() < 107 {
			continue
		}
		_, err := loadText("clusters: { one: { backends: " + backend + " } }\n")
		if says == "" && err != nil || says != "" && (err == nil || !strings.Contains(err.Error(), says)) {
			t.Errorf("%.60s: %v; want %q", backend, err, says)
		}
	}
}
