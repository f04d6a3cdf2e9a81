// Comments checks the comments of all Go files in a folder for phrases that a reader has
// to decode, and prints file, line and a better wording for each. `make lint` runs it.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

func main() {
	found, err := checkFolder(".")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	for _, f := range found {
		fmt.Println(f)
	}
	if len(found) > 0 {
		fmt.Printf("%d comments to reword\n", len(found))
		os.Exit(1)
	}
}

// checkFolder checks the Go files below dir, in the order of their names.
func checkFolder(dir string) ([]string, error) {
	var found []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && path != dir && strings.HasPrefix(entry.Name(), ".") {
			return filepath.SkipDir
		}
		if filepath.Ext(path) != ".go" {
			return nil
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, comment := range file.Comments {
			if advice := check(comment); advice != "" {
				found = append(found, fmt.Sprintf("%s: %s", files.Position(comment.Pos()), advice))
			}
		}
		return nil
	})
	return found, err
}

var (
	definition = regexp.MustCompile(`^\S+ (is|are) (what|how|who|where|when)\b`)
	isHow      = regexp.MustCompile(`\bis how\b`)
	canNot     = regexp.MustCompile(`(?i)\bcan not\b( only\b)?`)
)

// check returns the first phrase to avoid in a comment, with a better wording, or "".
func check(comment *ast.CommentGroup) string {
	text := strings.Join(strings.Fields(comment.Text()), " ")
	if phrase := definition.FindString(text); phrase != "" {
		return fmt.Sprintf("%q: begin with a verb (returns, reports whether, holds) or say what it is (the timeout of, the number of)", phrase)
	}
	if isHow.MatchString(text) {
		return `"is how": say what happens`
	}
	if phrase := canNot.FindString(text); phrase != "" && !strings.HasSuffix(phrase, "only") {
		return fmt.Sprintf("%q: write cannot", phrase)
	}
	return ""
}
