package scaffold

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"

	"outrider/sidecar/internal/host/watch"
)

// This file recognises the superseded forms of the starter scripts, so that init can replace unedited ones.

// wroteEarlier reports whether a file is an unedited script or test of this kind, in a superseded form.
func (k scriptKind) wroteEarlier(file string) bool {
	earlier := map[scriptKind][]string{
		scriptForAll:     {"33e718b2dee86722"},
		scriptForCalls:   {"95f53e20caf6ba90"},
		scriptForService: {"46e6b2ec8f2e9db5", "0c5409448d495007", "d66c268e002a2f56"},
	}
	text, err := watch.ReadFile(file, watch.MaxSize)
	return err == nil && slices.Contains(earlier[k], fingerprint(text))
}

// fingerprint identifies the text of a starter file. It ignores line endings, which git may convert, and the
// link to the schema, which some forms lack.
func fingerprint(text []byte) string {
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.TrimPrefix(text, []byte("# yaml-language-server: $schema=tests.schema.json\n"))
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}
