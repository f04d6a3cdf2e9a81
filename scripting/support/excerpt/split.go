package excerpt

import (
	"slices"
	"strings"
)

// Split returns the lines of an error's text, but leaves each excerpt with the message above it. An excerpt is
// a line of a file and, below it, a line that has only indentation before its caret.
func Split(text string) (messages []string) {
	lines := strings.Split(text, "\n")
	for end := len(lines); end > 0; { // from the end, because a quoted line can begin with ^ too
		start := end - 1
		if strings.HasPrefix(strings.TrimLeft(lines[start], " \t|"), "^") {
			start = max(start-2, 0)
		}
		messages, end = append(messages, strings.Join(lines[start:end], "\n")), start
	}
	slices.Reverse(messages)
	return messages
}
