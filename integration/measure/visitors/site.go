package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"outrider/integration/tools/testcert"
)

// A site is a gallery, both as a folder and as an app, with the files and the image that servers need.
type site struct {
	dir, image  string
	certificate *testcert.Certificate
	files       map[string][]byte
	app         *httptest.Server
	// The app waits for delay before it answers a request with a query.
	delay time.Duration
}

const (
	photoPath = "/photo.jpg"
	pagePath  = "/page.txt"
)

// A source says where a server gets the gallery from.
type source string

const (
	folder source = "folder"
	app    source = "app"
)

func openSite(ctx context.Context, dir string, delay time.Duration) (*site, error) {
	s := &site{dir: dir, image: filepath.Base(dir), certificate: testcert.New(testcert.Options{}), delay: delay}
	s.files = map[string][]byte{photoPath: make([]byte, 400_000), pagePath: []byte("a small page\n")}
	_, _ = rand.Read(s.files[photoPath])
	err := errors.Join(
		os.Mkdir(filepath.Join(dir, "public"), 0o755),
		s.write("public"+photoPath, s.files[photoPath]), s.write("public"+pagePath, s.files[pagePath]),
		s.write("tls.pem", s.certificate.PEM()),
		s.write("empty.tar", make([]byte, 1024)),
	)
	if err != nil {
		return nil, err
	}
	if _, err := output(ctx, "docker", "import", filepath.Join(dir, "empty.tar"), s.image); err != nil {
		return nil, err
	}
	s.app = httptest.NewServer(s)
	return s, nil
}

func (s *site) write(name string, content []byte) error {
	return os.WriteFile(filepath.Join(s.dir, name), content, 0o644)
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.RawQuery != "" {
		time.Sleep(s.delay)
	}
	body := s.files[r.URL.Path]
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body)
}

func (s *site) close() {
	s.app.Close()
	_, _ = output(context.Background(), "docker", "rmi", "--force", s.image)
}

// output runs a program and returns what it has printed.
func output(ctx context.Context, name string, arguments ...string) (string, error) {
	var complaint bytes.Buffer
	c := exec.CommandContext(ctx, name, arguments...)
	c.Stderr = &complaint
	text, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w: %s", c, err, &complaint)
	}
	return string(bytes.TrimSpace(text)), nil
}
