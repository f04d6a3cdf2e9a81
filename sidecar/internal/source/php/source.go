package php

import (
	"bytes"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
)

var (
	errUnlisted = errors.New("this PHP file may not run; add it to php.run if it is part of the app")
	errSource   = errors.New("it looks like PHP source, which is never sent")
)

// withhold returns an error for a file that may be source code. Its name or its first bytes tell.
func withhold(name, contentType string, content io.ReaderAt) error {
	switch {
	case IsProgram(name):
		return errUnlisted
	case !isAsset(contentType) && hasSourceExtension(name): // an asset may be called mode.php.js
		return errSource
	}
	start, err := readStart(content, searchedBytes)
	if err == nil && len(start) == searchedBytes && len(skipSpace(start)) < len(longTag) {
		start, err = readStart(content, mostLeadingSpace)
	}
	if err != nil {
		return err
	}
	isPlain := contentType == "application/octet-stream" || strings.HasPrefix(contentType, "text/plain")
	if beginsWithTag(skipSpace(start)) || isPlain && bytes.Contains(bytes.ToLower(start[:min(len(start), searchedBytes)]), []byte(longTag)) {
		return errSource
	}
	return nil
}

const (
	searchedBytes    = 128 // room for the line that names an interpreter
	mostLeadingSpace = 4 << 10
	longTag          = "<?php"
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

func isAsset(contentType string) bool {
	return slices.ContainsFunc([]string{"image/", "audio/", "video/", "application/pdf", "text/css", "text/javascript"}, func(prefix string) bool {
		return strings.HasPrefix(contentType, prefix)
	})
}

// hasSourceExtension also finds the copies that editors and people leave, such as settings.php~ and db.inc.old.
// Further letters make another word, as in city.pharmacy.zip.
func hasSourceExtension(name string) bool {
	_, extensions, _ := strings.Cut(strings.ToLower(path.Base(name)), ".")
	for part := range strings.SplitSeq(extensions, ".") {
		rest := strings.TrimLeft(part, "abcdefghijklmnopqrstuvwxyz")
		switch strings.TrimSuffix(part, rest) {
		case "php", "phps", "phpt", "pht", "phtm", "phtml", "phar", "inc":
			return true
		}
	}
	return false
}
