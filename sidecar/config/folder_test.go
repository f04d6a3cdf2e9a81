package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAMissingFolderIsOnlyAWarning(t *testing.T) {
	t.Parallel()
	c, err := loadText("clusters: { site: { folder: dist, fallback: /index.html, timeouts: { stream_idle: 1m } } }\n")
	site := valid(t, c, err).Cluster("site")
	if !site.NeedsNoBackend() || site.Fallback != "index.html" || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "cannot read the folder") {
		t.Errorf("got %+v with the warnings %q", site, c.Warnings)
	}
}

func TestMistakesAroundAFolderAreRefused(t *testing.T) {
	t.Parallel()
	const site = "clusters: { site: { folder: dist } }\n"
	for text, want := range map[string]string{
		`clusters: { site: { folder: dist, backends: ["a:1"] } }`:          "site.backends: a folder has no backends, so this key would have no effect; add php: true",
		`clusters: { site: { folder: dist, fallback: /Index.PHP } }`:       "site.fallback: a folder sends no PHP source; add php: true",
		`clusters: { site: { folder: dist, timeouts: { response: 1s } } }`: "timeouts.response: a folder has no backends",
		`clusters: { site: { folder: dist, fallback: ../index.html } }`:    "a file inside the folder",
		`clusters: { site: { folder: dist, autoindex: on } }`:              "never lists one",
		`clusters: { site: { backends: ["a:1"], fallback: spare } }`:       "fallback names a file of a folder",
		`clusters: { site: { folder: . } }`:                                "outrider.yaml, which any client could then download",
		"app: ':3000'\nclusters: { app: { folder: dist } }":                "needs backends; add php: true",
		site + "state_dir: dist/state":                                     "dist/state, which any client",
		site + "admin: { token_file: dist/token }":                         "dist/token, which any client",
		site + `listen: [{ address: ":1", protocol: tcp, cluster: site }]`: "answers only HTTP",
	} {
		if _, err := loadText(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v\nwant %s", text, err, want)
		}
	}
}

func TestPHPFilesInAPlainFolderAreNoted(t *testing.T) {
	for name, isNoted := range map[string]bool{"index.php": true, "index.php.txt": false} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := loadText("clusters: { web: { folder: '" + dir + "' } }")
		if notes := strings.Join(valid(t, c, err).Notes, "\n"); strings.Contains(notes, "such as "+name+" get 404") != isNoted {
			t.Errorf("%s: %q", name, notes)
		}
	}
}
