package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// files returns the scenarios in which the proxies serve a file, and the backend gets nothing.
func files() []scenario {
	bundle := gzipScenario("bundle", "800 kB of JavaScript with gzip, over HTTP/2 with TLS; nginx has a prepared .gz", ".js", minified(800*kilobyte))
	bundle.encrypted, bundle.streams, bundle.perConnection = true, true, 1
	bundle.connections = 8 // few responses are then unfinished, and so uncounted, when a round ends
	furnish := bundle.furnish
	bundle.furnish = func(at *site) error {
		return errors.Join(furnish(at), at.publish(bundle.path()+".gz", precompressed(bundle.file)))
	}
	return []scenario{
		fileScenario("file4k", "A file of 4 KiB", strings.Repeat(".", 4<<10)),
		fileScenario("file1m", "A file of 1 MiB", strings.Repeat(".", 1<<20)),
		gzipScenario("gzip20k", "A JSON file of 20 KiB, with gzip", ".json", orders(20<<10)),
		bundle,
	}
}

func fileScenario(name, title, content string) scenario {
	s := scenario{name: name, title: title, bodyBytes: len(content), file: content, contenders: fileServers(), view: loadView()}
	s.view.baselines = []string{"nginx", "caddy"}
	s.furnish = func(at *site) error { return at.publish(target, content) }
	return s
}

// path returns what the load asks for.
func (s *scenario) path() string { return target + s.extension }

func fileServers() []contender { return []contender{outrider(), caddy(), nginx()} }

// publish gives the site a folder with the file that the load asks for.
func (s *site) publish(path, content string) error {
	s.Folder = filepath.Join(s.Dir, "public")
	file := filepath.Join(s.Folder, path)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(content), 0o644)
}
