package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// loadPHP loads a configuration in which PUBLIC stands for a folder with index.php, and PHP for the usual keys.
func loadPHP(t *testing.T, text string) (*Config, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{"public/index.php": {}, "public/build/app.js": {}, "files/a": {}}); err != nil {
		t.Fatal(err)
	}
	text = strings.ReplaceAll(text, "PHP", `backends: ["a:9000"], folder: PUBLIC`)
	return loadText(strings.ReplaceAll(text, "PUBLIC", dir+"/public") + "\n")
}

func TestPHPNeedsBackendsAndBuffersResponsesByDefault(t *testing.T) {
	t.Parallel()
	c, err := loadPHP(t, "app: ':9000'\nclusters: { app: { folder: PUBLIC, fallback: index.php, php: true } }")
	app := valid(t, c, err).Cluster("app")
	if app.NeedsNoBackend() || app.Check.Type == CheckOff || !app.BufferResponses || app.TakesGRPC() || !c.BuffersInTemporaryDir() || c.Warnings != nil {
		t.Errorf("got %+v with the warnings %q", app, c.Warnings)
	}
	c, err = loadPHP(t, "default_cluster: a\nclusters: { a: { PHP, php: {}, buffer_responses: false }, b: { folder: PUBLIC/../files, php: false } }")
	if a, b := valid(t, c, err).Cluster("a"), c.Cluster("b"); a.BufferResponses || a.Site() == nil || b.Site() != nil || !b.NeedsNoBackend() || c.Warnings != nil {
		t.Errorf("got %+v and %+v with the warnings %q", a, b, c.Warnings)
	}
}

func TestPHPIsToldAnAbsolutePath(t *testing.T) {
	t.Parallel()
	site := (&Cluster{Folder: "public", PHP: new(PHP)}).Site()
	if p, err := site.Preview("GET", "/"); err != nil || !filepath.IsAbs(site.Dir()) || !filepath.IsAbs(p.Root) {
		t.Errorf("got %+v in %s, %v", p, site.Dir(), err)
	}
}

func TestPHPWithoutAFolderServesNoFiles(t *testing.T) {
	t.Parallel()
	if site := (&Cluster{PHP: &PHP{Root: "/srv"}}).Site(); site.Files != nil {
		t.Errorf("it serves %s", site.Dir())
	}
}

func TestTheTemporaryDirectoryIsUsedOnlyWithoutAnotherChoice(t *testing.T) {
	t.Parallel()
	const buffers = `clusters: { a: { backends: ["a:1"], buffer_responses: true } }` + "\n"
	for text, want := range map[string]bool{
		buffers: true, buffers + "limits: { disk_buffers: off }": false, buffers + "limits: { disk_buffers: 1GiB }\nstate_dir: state": false,
		`clusters: { a: { backends: ["a:1"], buffer: true } }`: false, "clusters: { a: { PHP, php: true, buffer_responses: false } }": true,
	} {
		if c, err := loadPHP(t, text); err != nil || c.BuffersInTemporaryDir() != want {
			t.Errorf("%s: got %t, %v", text, !want, err)
		}
	}
}

func TestMistakesAroundPHPAreRefused(t *testing.T) {
	t.Parallel()
	rows := map[string]string{
		`folder: PUBLIC, php: true`:                                      "a cluster needs a backend",
		`backends: ["a:1"], php: true`:                                   "add folder, or php.root",
		`backends: ["a:1"], php: { root: srv }`:                          "expected an absolute path",
		`backends: ["a:1"], php: { root: /srv }, fallback: index.html`:   "only a PHP file can be the fallback",
		`backends: ["a:1"], php: { root: /srv, run: [a.php/, "*.php"] }`: "run[1]: a pattern or a directory covers only",
		`backends: ["a:1"], php: { root: /srv, run: [admin/] }`:          "run[0]: a pattern or a directory covers only",
		`backends: ["a:1"], links: [storage]`:                            "links belongs to a folder",
		`backends: ["http://a:1"], folder: PUBLIC, php: true`:            "speaks FastCGI, not HTTP",
		`PHP, php: { run: [/index.php] }`:                                "without a slash at the start",
		`PHP, php: true, check: { type: grpc }`:                          "gRPC needs HTTP/2",
		`PHP, php: true, links: [.]`:                                     "a.links: a directory of links contains",
		`PHP, php: { run: [*.php] }`:                                     "put quotes around",
		`backends: [/run/php.sock], folder: PUBLIC, php: true`:           `"unix:/run/php.sock"`,
		`PHP, php: true, timeouts: { upstream_idle: 1s }`:                "upstream_idle: PHP gets a new connection",
	}
	for _, key := range []string{"protocol: h1", "tls: true", "send_proxy: v1", "upgrades: any", "cassette: { file: a.har }", "buffer: true"} {
		name, _, _ := strings.Cut(key, ":")
		rows["PHP, php: true, "+key] = name + ": PHP gets each request whole"
	}
	for keys, want := range rows {
		if _, err := loadPHP(t, "clusters: { a: { "+keys+" } }"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v\nwant %s", keys, err, want)
		}
	}
	_, err := loadText(`{ clusters: { a: { backends: ["a:1"], php: { root: /srv } } }, listen: [{ address: ":1", protocol: tcp, cluster: a }] }`)
	if err == nil || !strings.Contains(err.Error(), "could run any file") {
		t.Errorf("with a TCP listener: got %v", err)
	}
}

func TestWhatPHPWillNotDoAsWrittenCausesAWarning(t *testing.T) {
	t.Parallel()
	const app, off = "clusters: { a: { PHP, php: true }", "\nlimits: { disk_buffers: off }"
	for text, want := range map[string]string{
		"clusters: { a: { PHP, php: { run: [corn.php] } } }":                                                                          "has no corn.php",
		"clusters: { a: { PHP, php: { run: [cron.php], root: /srv } } }":                                                              "",
		`clusters: { a: { backends: ["a:1"], php: { root: /srv, run: [a.php, b.php/] } } }`:                                           "",
		app + ", b: { folder: PUBLIC } }":                                                                                             "b.folder: it overlaps the PHP files of cluster a",
		app + ", b: { folder: PUBLIC/build } }":                                                                                       "b.folder: it overlaps",
		app + ", b: { folder: PUBLIC/.. } }":                                                                                          "b.folder: it overlaps",
		app + ", b: { folder: PUBLIC/../files, links: [PUBLIC] } }":                                                                   "b.folder: it overlaps",
		`clusters: { a: { backends: ["a:1"], php: { root: PUBLIC } }, b: { folder: PUBLIC } }`:                                        "b.folder: it overlaps",
		app + ", b: { PHP, php: true } }":                                                                                             "",
		app + " }" + off:                                                                                                              "",
		app + " }" + off + "\nlisten: [{ address: ':1', max_body: 8MiB }]":                                                            "a.php: a body gets 413 above script.body",
		app + " }\nlisten: [{ address: ':1', max_body: 8MiB }]":                                                                       "",
		app + " }\nlimits: { disk_buffers: 1GiB }\nstate_dir: state":                                                                  "",
		`clusters: { a: { backends: ["a:1"], buffer_responses: true } }` + off:                                                        "no response is buffered",
		`clusters: { a: { backends: ["a:1"], buffer_responses: true } }` + "\nlisten: [{ address: ':1', protocol: tcp, cluster: a }]": "are not buffered",
	} {
		c, err := loadPHP(t, text+"\ndefault_cluster: a")
		if got := strings.Join(valid(t, c, err).Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q\nwant %s", text, got, want)
		}
	}
}

func TestADeniedDirectoryIsNotedOnlyIfItIsMeantToBePublic(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ denied, run, want string }{
		{".htaccess", "index.php", "a file in / gets 404: .htaccess denies access"},
		{"admin/.htaccess", "admin/pages/", "a file in /admin/pages/ gets 404: admin/.htaccess denies access"},
		{"admin/.htaccess", "admin/*.php", "a file in /admin/ gets 404"},
		{"admin/.htaccess", "admin/cron.php", ""},
		{"vendor/.htaccess", "/", ""},
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{row.denied: {Data: []byte("Require all denied")}}); err != nil {
			t.Fatal(err)
		}
		c, err := loadText("default_cluster: a\nclusters: { a: { backends: ['a:9000'], folder: '" + dir + "', php: { run: ['" + row.run + "'] } } }")
		if notes := strings.Join(valid(t, c, err).Notes, "\n"); !strings.Contains(notes, row.want) || row.want == "" && notes != "" {
			t.Errorf("%+v: %q", row, notes)
		}
	}
}
