package compose

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"outrider/sidecar/internal/host/watch"
)

// buildContextNotes returns one note if builds of the project would get the sidecars' folder, and else none.
func (p *project) buildContextNotes(targets []Target, o Options) []string {
	var additions []string
	for _, s := range p.services {
		if s.get("build") == nil {
			continue
		}
		context := cmp.Or(textOf(s.get("build", "context")), s.folder)
		folder, isInside := pathBelow(context, filepath.Join(filepath.Dir(p.files[0]), o.Folder))
		if !isInside {
			continue
		}
		file := s.ignoreFile(context)
		addition := fmt.Sprintf("the line %s/ to %s", folder, file)
		if !slices.Contains(additions, addition) && !ignoresSidecars(file, folder, targets) {
			additions = append(additions, addition)
		}
	}
	if len(additions) == 0 {
		return nil
	}
	return []string{"add " + strings.Join(additions, " and ") + ", or the sidecar's files can break your build, and each edit of a script can rebuild your image"}
}

// pathBelow returns a path relative to a folder, and false if it is not below that folder.
func pathBelow(folder, path string) (string, bool) {
	folder, folderErr := filepath.Abs(folder)
	path, pathErr := filepath.Abs(path)
	relative, err := filepath.Rel(folder, path)
	return relative, cmp.Or(folderErr, pathErr, err) == nil && relative != "." && filepath.IsLocal(relative)
}

// ignoreFile returns the file that limits the service's build context. A Dockerfile's own takes precedence.
func (s *service) ignoreFile(context string) string {
	own := cmp.Or(s.text("build", "dockerfile"), "Dockerfile") + ".dockerignore"
	if !filepath.IsAbs(own) {
		own = filepath.Join(context, own)
	}
	if _, err := os.Stat(own); err == nil {
		return own
	}
	return filepath.Join(context, ".dockerignore")
}

// ignoresSidecars reports whether an ignore file excludes the configuration and the script of each target.
// A missing or invalid file excludes nothing.
func ignoresSidecars(file, folder string, targets []Target) bool {
	text, _ := watch.ReadFile(file, watch.MaxSize)
	patterns, _ := ignorefile.ReadAll(bytes.NewReader(text))
	for _, t := range targets {
		for _, name := range []string{"outrider.yaml", "scripts/route.js"} {
			if excluded, _ := patternmatcher.MatchesOrParentMatches(filepath.Join(folder, t.Service, name), patterns); !excluded {
				return false
			}
		}
	}
	return true
}
