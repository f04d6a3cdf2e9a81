package main

import (
	"os"
	"path/filepath"
	"strings"
)

// files returns the scenarios in which the proxies serve a file, and the backend gets nothing.
func files() []scenario {
	of := func(name, title string, size int) scenario {
		s := scenario{name: name, title: title, bodyBytes: size, file: strings.Repeat(".", size), contenders: fileServers(), view: loadView()}
		s.view.baselines = []string{"nginx", "caddy"}
		s.furnish = func(at *site) error { return at.publish(s.file) }
		return s
	}
	return []scenario{of("file4k", "A file of 4 KiB", 4<<10), of("file1m", "A file of 1 MiB", 1<<20)}
}

func fileServers() []contender { return []contender{outrider(), caddy(), nginx()} }

// publish gives the site a folder with the file that the load asks for.
func (s *site) publish(content string) error {
	s.Folder = filepath.Join(s.Dir, "public")
	file := filepath.Join(s.Folder, target)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(content), 0o644)
}
