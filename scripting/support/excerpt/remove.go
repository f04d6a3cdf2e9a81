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
		if _, isCaret := afterCaret(lines[start]); isCaret {
			start = max(start-2, 0)
		}
		messages, end = append(messages, strings.Join(lines[start:end], "\n")), start
	}
	slices.Reverse(messages)
	return messages
}

// Remove returns an error's text without its excerpts.
func Remove(text string) string {
	messages := Split(text)
	for i, message := range messages {
		if lines := strings.Split(message, "\n"); len(lines) == 3 {
			added, _ := afterCaret(lines[2]) // by an error that wraps this one
			messages[i] = lines[0] + added
		}
	}
	return strings.Join(messages, "\n")
}

func afterCaret(line string) (rest string, found bool) {
	return strings.CutPrefix(strings.TrimLeft(line, " \t|"), "^")
}
