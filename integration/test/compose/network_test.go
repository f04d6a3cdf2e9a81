//go:build integration

package compose_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// network returns the name of the project's network.
func (s *shop) network() string { return s.project + "_default" }

// address returns the address of a service on that network.
func (s *shop) address(service string) string {
	s.t.Helper()
	format := fmt.Sprintf(`{{(index .NetworkSettings.Networks %q).IPAddress}}`, s.network())
	return inspect(s.t, s.id(service), format)
}

// filter runs iptables in the network namespace of a service, in a separate container:
// neither apps nor sidecars have the program or the rights.
func (s *shop) filter(service string, arguments ...string) {
	s.t.Helper()
	filterIn(s.t, s.id(service), arguments...)
}

func filterIn(t *testing.T, container string, arguments ...string) {
	t.Helper()
	words := append([]string{"run", "--rm", "--network", "container:" + container, "--cap-add", "NET_ADMIN", "--cap-add", "NET_RAW",
		iptablesImage(t), "iptables"}, arguments...)
	if _, err := try("docker", words...); err != nil {
		t.Fatal(err)
	}
}

// iptablesImage returns an image with iptables: the one in IPTABLES_IMAGE, or one built
// from this machine's program.
func iptablesImage(t *testing.T) string {
	t.Helper()
	return imageOf(t, "iptables", "IPTABLES_IMAGE", "/usr/lib/*/xtables/*.so")
}

// imageOf returns the image that a variable names, or else makes one from a program of this machine and
// the plugins that match the patterns.
func imageOf(t *testing.T, program, variable string, plugins ...string) string {
	t.Helper()
	return hostImage{program: program, variable: variable, plugins: plugins}.name(t)
}

// nodeImage includes the modules that Debian keeps outside the program.
func nodeImage() hostImage {
	return hostImage{program: "node", variable: "NODE_IMAGE",
		data: []string{"/usr/share/nodejs/acorn*", "/usr/share/nodejs/cjs-module-lexer", "/usr/share/nodejs/minimatch", "/usr/share/nodejs/undici"}}
}

// hostImage stands in for a public image, on machines that reach no registry.
type hostImage struct {
	program, variable string
	plugins           []string // patterns of shared libraries
	data              []string // patterns of further files and folders, which may be missing
	settings          []string // instructions of a Dockerfile
}

func (h hostImage) name(t *testing.T) string {
	t.Helper()
	if named := os.Getenv(h.variable); named != "" {
		return named
	}
	bench.building.Lock()
	defer bench.building.Unlock()
	image := fmt.Sprintf("%s%d:%s", marked, os.Getpid(), filepath.Base(h.program))
	if runs("docker", "image", "inspect", image) {
		return image
	}
	files, err := partsOf(h.program, h.plugins)
	if err != nil {
		t.Fatalf("%v; name an image that has %s in %s", err, h.program, h.variable)
	}
	for _, pattern := range h.data {
		found, _ := filepath.Glob(pattern)
		for _, path := range found { // docker refuses a file that is in the archive twice
			files = append(slices.DeleteFunc(files, func(file string) bool { return strings.HasPrefix(file, path+"/") }), path)
		}
	}
	pack := exec.Command("tar", append([]string{"--create", "--dereference", "--hard-dereference", "--ignore-failed-read", "--exclude", "config-3.*", "--absolute-names", "--file", "-"}, files...)...)
	packed, err := pack.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s", strings.Join(pack.Args, " "), err, stderrOf(err))
	}
	words := []string{"import", "--change", "ENV PATH=/usr/local/bin:/usr/sbin:/sbin:/usr/bin:/bin"}
	for _, setting := range h.settings {
		words = append(words, "--change", setting)
	}
	load := exec.Command("docker", append(words, "-", image)...)
	load.Stdin = bytes.NewReader(packed)
	if text, err := load.CombinedOutput(); err != nil {
		t.Fatalf("docker import: %v: %s", err, text)
	}
	return image
}

// partsOf returns the files that a program of this machine needs: itself, the shared
// libraries, and the plugins that match the patterns.
func partsOf(program string, plugins []string) ([]string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return nil, err
	}
	files := []string{path}
	for _, pattern := range plugins {
		found, _ := filepath.Glob(pattern)
		if len(found) == 0 {
			return nil, fmt.Errorf("%s has no plugins in %s", program, pattern)
		}
		files = append(files, found...)
	}
	linked, err := exec.Command("ldd", files...).Output()
	if err != nil {
		return nil, fmt.Errorf("ldd %s: %w", path, err)
	}
	for word := range strings.FieldsSeq(string(linked)) {
		if strings.HasPrefix(word, "/") && !strings.HasSuffix(word, ":") && !slices.Contains(files, word) {
			files = append(files, word)
		}
	}
	return files, nil
}
