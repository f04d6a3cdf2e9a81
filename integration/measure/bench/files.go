package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

// files returns the scenarios in which the proxies serve a file, and the backend gets nothing.
func files() []scenario {
	of := func(name, title, content string) scenario {
		s := scenario{name: name, title: title, bodyBytes: len(content), file: content, contenders: fileServers(), view: loadView()}
		s.view.baselines = []string{"nginx", "caddy"}
		s.furnish = func(at *site) error { return at.publish(target, content) }
		return s
	}
	compressed := of("gzip20k", "A JSON file of 20 KiB, with gzip", orders(20<<10))
	compressed.gzip = true
	compressed.furnish = func(at *site) error {
		at.Gzip = true
		return at.publish(compressed.path(), compressed.file)
	}
	return []scenario{
		of("file4k", "A file of 4 KiB", strings.Repeat(".", 4<<10)), of("file1m", "A file of 1 MiB", strings.Repeat(".", 1<<20)), compressed,
	}
}

// orders returns a JSON list of about this size, with repeated keys and varying values. It is always the same.
func orders(size int) string {
	random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // sample data
	states := []string{"open", "paid", "shipped", "returned"}
	text := []byte("[")
	for id := 1; len(text) < size; id++ {
		text = fmt.Appendf(text, `{"id":%d,"customer":"%08x","state":%q,"total":%.2f,"currency":"EUR"},`,
			id, random.Uint32(), states[random.IntN(len(states))], 500*random.Float64())
	}
	return string(text[:len(text)-1]) + "]"
}

// path returns what the load asks for. The extension gives a file a type that is compressed.
func (s *scenario) path() string {
	if s.gzip {
		return target + ".json"
	}
	return target
}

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
