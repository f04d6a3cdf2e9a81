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
	case isAsset(contentType): // such as mode.php.js
		return nil
	case hasSourceExtension(name):
		return errSource
	case contentType != "application/octet-stream" && !strings.HasPrefix(contentType, "text/plain"):
		return nil
	}
	var start [128]byte // room for a byte order mark, or the line that names an interpreter
	n, err := content.ReadAt(start[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if bytes.Contains(bytes.ToLower(start[:n]), []byte("<?php")) {
		return errSource
	}
	return nil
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
