//go:build integration

package compose_test

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

func TestPHPExampleServesItsPageItsStyleSheetAndAnUpload(t *testing.T) {
	parallel(t)
	e := newPHPExample(t, false)
	site := e.openPHP()
	for path, want := range map[string]string{"/": "<form", "/style.css": e.read("public/style.css"), "/other": "no such page"} {
		if a := ask(site + path); !strings.Contains(a.body, want) {
			t.Errorf("%s: %v", path, a)
		}
	}
	expectChecksum(t, site, 5_000_000)
	expectChecksum(t, site, 20_000_000) // more than the sidecar would keep on a tmpfs
}

// The Helm chart has such a root. Only /dev/shm is writable then, and it counts as memory.
func TestPHPGetsUploadsOfAnEighthOfTheMemoryWithAReadOnlyRoot(t *testing.T) {
	parallel(t)
	e := newPHPExample(t, true)
	site := e.openPHP()
	expectChecksum(t, site, 5_000_000)
	if status, page := upload(t, site, make([]byte, 9_000_000)); status != http.StatusRequestEntityTooLarge {
		t.Errorf("an upload above 8 MiB gets %d: %s", status, page)
	}
	eventually(t, "the log names the keys for larger uploads", func() bool {
		log, _ := e.try(nil, "logs", "sidecar")
		return strings.Contains(log, "limits.disk_buffers") && strings.Contains(log, "state_dir")
	})
	expectChecksum(t, site, 5_000_000)
}

func newPHPExample(t *testing.T, readOnly bool) *example {
	t.Helper()
	e := copyExample(t, "php")
	e.env = []string{"PHP_IMAGE=" + phpImage(t), "SITE_PORT=0"}
	// The image that stands in for PHP's has neither a pool nor /tmp.
	e.write("pool.conf", "[global]\nerror_log = /proc/self/fd/2\n[www]\nuser = 33\ngroup = 33\nlisten = 9000\npm = static\npm.max_children = 2\n")
	e.write("test.yaml", fmt.Sprintf(`services:
  sidecar: { dns: [127.0.0.1], read_only: %t }
  php: { tmpfs: [/tmp], volumes: ["./pool.conf:/pool.conf:ro"] }`, readOnly))
	return e
}

func phpImage(t *testing.T) string {
	t.Helper()
	fpm := "php-fpm"
	if installed, _ := filepath.Glob("/usr/sbin/php-fpm*"); len(installed) > 0 {
		fpm = installed[0]
	}
	return hostImage{program: fpm, variable: "PHP_IMAGE", data: []string{"/usr/share/zoneinfo/UTC"}, settings: []string{
		fmt.Sprintf(`CMD [%q, "-F", "-y", "/pool.conf"]`, fpm), "ENV PHP_INI_SCAN_DIR=/usr/local/etc/php/conf.d",
	}}.name(t)
}

// openPHP starts the project, and returns the URL of its site.
func (e *example) openPHP() string {
	e.t.Helper()
	e.compose(nil, "up", "--detach")
	if limit := inspectInt(e.t, e.container("sidecar"), "{{.HostConfig.Memory}}"); limit != 64<<20 {
		e.t.Fatalf("the sidecar has %d bytes of memory, want 64 MiB", limit)
	}
	site := e.published("sidecar", "8080")
	eventually(e.t, "PHP answers", func() bool { return ask(site).fine() })
	return site
}

func expectChecksum(t *testing.T, site string, size int) {
	t.Helper()
	content := make([]byte, size)
	_, _ = rand.Read(content) // never fails
	if status, page := upload(t, site, content); status != http.StatusOK || !strings.Contains(page, fmt.Sprintf("%x", sha256.Sum256(content))) {
		t.Errorf("an upload of %d bytes gets %d: %s", size, status, page)
	}
}

// upload submits the example's form.
func upload(t *testing.T, site string, content []byte) (status int, page string) {
	t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("file", "photo.jpg")
	if err != nil {
		t.Fatal(err)
	}
	_, err = file.Write(content)
	if err := errors.Join(err, form.Close()); err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, site+"/checksum", &body)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", form.FormDataContentType())
	request.Header.Set("Expect", "100-continue") // so that no reset overtakes a refusal
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}
