package process

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"
)

// missingInterpreter explains why execve(2) has failed with ENOENT, which it also does for a file
// that exists.
func missingInterpreter(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	line, _ := bufio.NewReader(file).ReadSlice('\n') // a program may have no newline
	rest, isScript := strings.CutPrefix(string(line), "#!")
	words := strings.Fields(rest)
	switch {
	case !isScript || len(words) == 0:
		return errors.New("its dynamic loader was not found; it may have been built for another C library (glibc or musl)")
	case strings.HasSuffix(rest, words[0]+"\r\n"):
		return errors.New("it has Windows line endings (CRLF); convert them to LF")
	}
	return fmt.Errorf("its interpreter %q was not found; install it, or correct the #! line", words[0])
}
