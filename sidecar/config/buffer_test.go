package config

import (
	"strings"
	"testing"
)

func TestABufferThatDoesLessThanItSeemsIsAWarning(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"max_body: 2MiB":               "413 above script.body (1MiB)",
		"max_body: 1MiB":               "",
		"max_body: 2MiB, cluster: web": "",
		"protocol: tcp, cluster: api":  "are not buffered",
	} {
		c, err := loadText("listen: [{ address: ':1', " + keys + " }]\ndefault_cluster: web\nclusters: { api: { backends: ['a:1'], buffer: true }, web: { backends: ['b:1'] } }")
		if got := strings.Join(valid(t, c, err).Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestTheAdviceForABufferCanBeFollowed(t *testing.T) {
	t.Parallel()
	const text = "listen: [{ address: ':1', max_body: 100MiB }]\napp: ':3000'\nclusters: { app: { buffer: true } }\n"
	c, err := loadText(text)
	if got := strings.Join(valid(t, c, err).Warnings, "\n"); !strings.Contains(got, "raise script.body to 64MiB") {
		t.Errorf("got %q", got)
	}
	c, err = loadText(text + "script: { body: 64MiB }")
	if got := valid(t, c, err).Warnings; len(got) > 0 {
		t.Errorf("after following the advice: got %q", got)
	}
}

func TestDiskBuffersNeedADirectoryAndAClusterThatBuffers(t *testing.T) {
	t.Parallel()
	const text = "listen: [{ address: ':1', max_body: 100MiB }]\napp: ':3000'\n"
	const buffers = "\nclusters: { app: { buffer: true } }"
	if _, err := loadText(text + "limits: { disk_buffers: 1GiB }" + buffers); err == nil || !strings.Contains(err.Error(), "state_dir is missing") {
		t.Errorf("without state_dir: got %v", err)
	}
	for keys, want := range map[string]string{
		"{ disk_buffers: off }":              "",
		"{ disk_buffers: 1GiB }":             "no cluster buffers",
		"{ disk_buffers: 100MiB }" + buffers: "",
		"{ disk_buffers: 99MiB }" + buffers:  "413 above limits.disk_buffers (99MiB)",
	} {
		c, err := loadText(text + "state_dir: state\nlimits: " + keys)
		if got := strings.Join(valid(t, c, err).Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestMisplacedKeysForBodiesAreRefusedWithAdvice(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"max_body: 1MiB":                            "a listener limits request bodies",
		"client_max_body_size: 1m":                  "a listener limits request bodies",
		"buffer: true":                              "a cluster buffers request bodies",
		"limits: { buffer: 1GiB }":                  `"buffers"`,
		"listen: { address: ':1', compress: true }": "listen: [{ address",
		"listen: [{ address: ':1', protocol: tcp, compress: true }]": "compress: a TCP listener",
		"listen: [{ address: ':1', protocol: tcp, max_body: 1MiB }]": "max_body: a TCP listener",
	} {
		if _, err := loadText("app: ':3000'\n" + text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v\nwant %s", text, err, want)
		}
	}
}
