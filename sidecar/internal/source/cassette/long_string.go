package cassette

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"outrider/scripting/support/textfile"
)

// maxString is the size of the largest string in a file, in bytes. It has room for the largest body that can be
// recorded, a request of 64 MiB, in base64 and with its placeholders.
const maxString = 96 << 20

// checkStrings returns an error if a file has a string above maxString. The decoder cannot check that, because it
// holds a whole string in memory before it returns.
func checkStrings(file string, from io.ReaderAt, size int64) error {
	if size <= maxString {
		return nil
	}
	text := func() *bufio.Reader { return bufio.NewReader(textfile.NewReader(io.NewSectionReader(from, 0, size))) }
	offset, err := findLongString(text(), maxString)
	if err != nil {
		return cannotRead(err)
	}
	if offset < 0 {
		return nil
	}
	line, column, err := position(text(), offset)
	if err != nil {
		return cannotRead(err)
	}
	return fmt.Errorf("%s:%d:%d: this body or other string is larger than %d MiB, the limit in a cassette; remove its entry, "+
		"and route that path to a folder that has the file", file, line, column, maxString>>20)
}

// findLongString returns the offset of the first string in a JSON text that has more than limit bytes, or -1 if there
// is none. An escape counts as one byte.
func findLongString(text io.ByteReader, limit int64) (int64, error) {
	var start, length int64
	inString, escaped := false, false
	for offset := int64(0); length <= limit; offset++ {
		switch char, err := text.ReadByte(); {
		case errors.Is(err, io.EOF):
			return -1, nil
		case err != nil:
			return -1, err
		case escaped:
			if escaped = false; char == 'u' {
				length -= 4 // its digits
			}
		case char == '"':
			inString, start, length = !inString, offset, 0
		case inString:
			escaped, length = char == '\\', length+1
		}
	}
	return start, nil
}
