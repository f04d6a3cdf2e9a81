package php

import (
	"bytes"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"outrider/sidecar/internal/source/folder"
)

var (
	errUnlisted = errors.New("this PHP file may not run; add it to php.run if it is part of the app")
	errSource   = errors.New("it looks like PHP source, which is never sent")
	errNoPHP    = errors.New("a folder sends no PHP source; add php: true and a backend to run it, or end its name with .txt if it is a download")
)

// WithholdPrograms is the Withhold of a folder without PHP. Such a folder may offer any download, so only names count.
func WithholdPrograms(c folder.Candidate) error {
	if IsNamedAsProgram(c.Name) || c.Target != c.Name && IsNamedAsProgram(c.Target) {
		return errNoPHP
	}
	return nil
}

// IsNamedAsProgram reports whether a name is that of a PHP file or of a copy, such as a.PHP, a.php~ or a.php.gz. A name
// that ends with a known type, such as example.php.txt or mode.php.js.gz, is not.
func IsNamedAsProgram(name string) bool {
	if !hasExtension(name, "php", "phtml") {
		return false
	}
	if last := path.Ext(name); slices.Contains([]string{".gz", ".br", ".zst"}, strings.ToLower(last)) {
		name = strings.TrimSuffix(name, last)
	}
	return folder.ContentType(name) == unknownType
}

// withholdSource returns an error for a file of a PHP site that may be source code. Its names or its first bytes tell.
func withholdSource(c folder.Candidate) error {
	switch {
	case IsProgram(c.Name):
		return errUnlisted
	case isNamedAsSource(c.Name), c.Target != c.Name && isNamedAsSource(c.Target):
		return errSource
	}
	start, err := readStart(c.Content, searchedBytes)
	if err == nil && len(start) == searchedBytes && len(skipSpace(start)) < len(longTag) {
		start, err = readStart(c.Content, mostLeadingSpace)
	}
	if err != nil {
		return err
	}
	contentType := folder.ContentType(c.Name)
	isPlain := contentType == unknownType || strings.HasPrefix(contentType, "text/plain")
	if beginsWithTag(skipSpace(start)) || isPlain && bytes.Contains(bytes.ToLower(start[:min(len(start), searchedBytes)]), []byte(longTag)) {
		return errSource
	}
	return nil
}

const (
	searchedBytes    = 128 // room for the line that names an interpreter
	mostLeadingSpace = 4 << 10
	longTag          = "<?php"
	unknownType      = "application/octet-stream"
	whiteSpace       = " \t\r\n"
)

func readStart(content io.ReaderAt, size int) ([]byte, error) {
	start := make([]byte, size)
	n, err := content.ReadAt(start, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return start[:n], err
}

// skipSpace removes leading white space and byte order marks.
func skipSpace(text []byte) []byte { return bytes.TrimLeft(text, whiteSpace+"\uFEFF") }

// beginsWithTag reports whether a text begins with <?php, <?=, or <? before white space.
func beginsWithTag(text []byte) bool {
	if rest, ok := bytes.CutPrefix(text, []byte("<?")); ok && bytes.IndexAny(rest, "="+whiteSpace) == 0 {
		return true
	}
	return is(text[:min(len(text), len(longTag))], longTag)
}

// isNamedAsSource exempts assets, which may be called mode.php.js.
func isNamedAsSource(name string) bool {
	return hasExtension(name, "php", "phps", "phpt", "pht", "phtm", "phtml", "phar", "inc") && !isAsset(folder.ContentType(name))
}

func isAsset(contentType string) bool {
	return slices.ContainsFunc([]string{"image/", "audio/", "video/", "application/pdf", "text/css", "text/javascript"}, func(prefix string) bool {
		return strings.HasPrefix(contentType, prefix)
	})
}

// hasExtension also finds the copies that editors and people leave, such as settings.php~ and db.inc.old.
// Further letters make another word, as in city.pharmacy.zip.
func hasExtension(name string, wanted ...string) bool {
	_, extensions, _ := strings.Cut(strings.ToLower(path.Base(name)), ".")
	for part := range strings.SplitSeq(extensions, ".") {
		rest := strings.TrimLeftFunc(part, func(c rune) bool { return 'a' <= c && c <= 'z' })
		if slices.Contains(wanted, strings.TrimSuffix(part, rest)) {
			return true
		}
	}
	return false
}
