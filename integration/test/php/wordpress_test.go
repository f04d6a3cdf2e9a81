//go:build linux && integration

package php_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/png"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
)

const password = "a password for the test"

// wordPress is an installed blog.
type wordPress struct {
	*site
	nonce string // nonce lets the client use the REST API, after it has logged in.
}

func TestWordPress(t *testing.T) {
	t.Parallel()
	w := installWordPress(t)
	w.logIn()
	w.expectDashboard()
	w.expectPostAtItsPrettyURL()
	w.expectUploadToComeBack()
	w.expectUploadedPHPNotToRun()
	w.expectNoSource()
}

func installWordPress(t *testing.T) *wordPress {
	t.Helper()
	s := newSite(t)
	// Without Debian's links and configuration, the folder is like the one in WordPress's own archive.
	s.run("cp", "--recursive", "--dereference", "/usr/share/wordpress", "public")
	s.write("public/wp-config.php", read(t, "testdata/wp-config.php"))
	s.startMariaDB()
	s.startSidecar(fmt.Sprintf(`app: %q
clusters:
  app:
    folder: public
    fallback: index.php
    php: { run: ["*.php", index.php/, wp-admin/, wp-includes/js/tinymce/wp-tinymce.php] }`, s.startPHP(3)))
	w := &wordPress{site: s}
	w.expectRedirect(w.get("/"), "/wp-admin/install.php")
	w.submit("/wp-admin/install.php?step=2", url.Values{
		"weblog_title": {"Field notes"}, "user_name": {"admin"}, "admin_email": {"admin@blog.example"},
		"admin_password": {password}, "admin_password2": {password},
	}).expect(http.StatusOK, "Success!")
	return w
}

// startMariaDB starts a server with an empty database, which accepts every password.
func (s *site) startMariaDB() {
	s.t.Helper()
	if err := os.MkdirAll(s.path("mariadb/wordpress"), 0o755); err != nil {
		s.t.Fatal(err)
	}
	socket := s.path("mariadb.sock")
	s.start("unix", socket, "mariadbd", "--no-defaults", "--user=root", "--datadir="+s.path("mariadb"), "--socket="+socket,
		"--skip-networking", "--skip-grant-tables", "--innodb-log-file-size=8M", "--innodb-flush-log-at-trx-commit=0")
}

func (w *wordPress) submit(target string, form url.Values) reply {
	w.t.Helper()
	return w.send(http.MethodPost, target, strings.NewReader(form.Encode()), "Content-Type", "application/x-www-form-urlencoded")
}

func (w *wordPress) expectRedirect(r reply, to string) {
	w.t.Helper()
	if got := r.expect(http.StatusFound).header.Get("Location"); !strings.HasPrefix(got, w.url(to)) {
		w.t.Fatalf("%s leads to %s, want %s", r.request, got, to)
	}
}

func (w *wordPress) logIn() {
	w.expectRedirect(w.get("/wp-admin/"), "/wp-login.php")
	w.get("/wp-login.php").expect(http.StatusOK, "loginform")
	w.expectRedirect(w.submit("/wp-login.php", url.Values{"log": {"admin"}, "pwd": {password}, "testcookie": {"1"}}), "/wp-admin/")
	w.nonce = w.get("/wp-admin/admin-ajax.php?action=rest-nonce").expect(http.StatusOK).body
}

// expectDashboard also loads the scripts and style sheets of the dashboard and the editor, some of which PHP generates.
func (w *wordPress) expectDashboard() {
	pages := w.get("/wp-admin/").expect(http.StatusOK, "Dashboard").body + w.get("/wp-admin/post-new.php").expect(http.StatusOK, "block-editor").body
	assets := regexp.MustCompile(`(?:<script src|<link rel=.stylesheet.[^>]* href)=['"]`+regexp.QuoteMeta(w.url(""))+`([^'"]+)`).FindAllStringSubmatch(pages, -1)
	if len(assets) < 20 {
		w.t.Fatalf("the pages have only these assets: %q", assets)
	}
	for _, asset := range assets {
		w.get(strings.ReplaceAll(asset[1], "&amp;", "&")).expect(http.StatusOK)
	}
	w.get("/wp-includes/js/tinymce/wp-tinymce.php").expect(http.StatusOK, "tinymce")
}

func (w *wordPress) expectPostAtItsPrettyURL() {
	post := `{"title": "Grüße", "content": "Sent over FastCGI", "status": "publish", "date": "2020-02-03T12:00:00"}`
	w.send(http.MethodPost, "/wp-json/wp/v2/posts", strings.NewReader(post), "Content-Type", "application/json", "X-WP-Nonce", w.nonce).expect(http.StatusCreated)
	w.get("/2020/02/03/gruse/").expect(http.StatusOK, "Grüße", "Sent over FastCGI")
	w.get("/index.php/wp-json/wp/v2/posts?slug=gruse").expect(http.StatusOK, "Sent over FastCGI")
	w.get("/no/such/page/").expect(http.StatusNotFound, "Field notes")
}

func (w *wordPress) expectUploadToComeBack() {
	const side = 1000
	var photo, body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("file", "photo.png")
	if err != nil {
		w.t.Fatal(err)
	}
	err = png.Encode(&photo, &image.NRGBA{Pix: noise(4 * side * side), Stride: 4 * side, Rect: image.Rect(0, 0, side, side)})
	_, written := file.Write(photo.Bytes())
	if err := errors.Join(err, written, form.Close()); err != nil {
		w.t.Fatal(err)
	}
	created := w.send(http.MethodPost, "/wp-json/wp/v2/media", &body, "Content-Type", form.FormDataContentType(), "X-WP-Nonce", w.nonce).expect(http.StatusCreated)
	var media struct {
		URL string `json:"source_url"`
	}
	if err := json.Unmarshal([]byte(created.body), &media); err != nil {
		w.t.Fatal(err)
	}
	w.get(strings.TrimPrefix(media.URL, w.url(""))).expectContent(photo.Bytes())
}

// expectUploadedPHPNotToRun writes the files itself, as a faulty plugin would. WordPress refuses such uploads.
func (w *wordPress) expectUploadedPHPNotToRun() {
	for _, name := range []string{"mark.php", "mark.jpg", "index.php"} {
		w.write("public/wp-content/uploads/"+name, "<?php touch('"+w.path("ran")+"');")
	}
	for _, name := range []string{"mark.php", "mark.php/", "mark.php/a.css", "mark%2ephp", "mark.jpg/a.php", ""} {
		r := w.get("/wp-content/uploads/" + name)
		if _, err := os.Stat(w.path("ran")); err == nil || r.status == http.StatusOK || strings.Contains(r.body, "touch(") {
			w.t.Fatalf("%s has run or was sent: %d %.200q", r.request, r.status, r.body)
		}
	}
}

func (w *wordPress) expectNoSource() {
	copies := []string{"/wp-config.php~", "/wp-config.php.bak", "/wp-config.old", "/.wp-config.php.swp"}
	for _, name := range copies {
		w.write("public"+name, read(w.t, "testdata/wp-config.php"))
	}
	for _, target := range append(copies, "/wp-includes/version.php", "/wp-content/plugins/akismet/akismet.php", "/.htaccess") {
		w.get(target).expect(http.StatusNotFound)
	}
	w.get("/wp-content/plugins/akismet/_inc/akismet.css").expect(http.StatusOK) // its .htaccess denies all but a few files
	for _, target := range []string{"/wp-config.php", "/wp-config%2ephp", "/wp-config.php/", "//wp-config.php"} {
		if r := w.get(target); strings.Contains(r.body, "secret-of-the-database") {
			w.t.Errorf("%s is sent as source", target)
		}
	}
}
