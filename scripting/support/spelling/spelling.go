// Package spelling helps to word messages: it suggests known words for misspelt ones, and forms plurals.
package spelling

import (
	"fmt"
	"slices"
	"strings"
)

// DidYouMean returns `; did you mean "x"?` with the most similar candidate, or "" if none is
// similar. It begins with a semicolon because it ends a sentence.
func DidYouMean(word string, candidates []string) string {
	if best := Nearest(word, candidates); best != "" {
		return fmt.Sprintf("; did you mean %q?", best)
	}
	return ""
}

// Nearest returns the candidate with the fewest typing errors: at most one for every three
// letters, and at least one is allowed. Of equally similar ones it returns the first in
// alphabetical order; "" if none is similar.
func Nearest(word string, candidates []string) string {
	const longest = 64
	if len(word) > longest {
		return ""
	}
	candidates = slices.Sorted(slices.Values(candidates))
	best, fewest := "", max(1, len(word)/3)+1
	for _, c := range candidates {
		if d := distance(Fold(word), Fold(c)); d < fewest && d < len(c) {
			best, fewest = c, d
		}
	}
	if best == "" {
		return byPrefix(word, candidates)
	}
	return best
}

// OneTypoApart reports whether one word becomes the other by adding, dropping or replacing a letter, or by
// swapping two neighbours.
func OneTypoApart(a, b string) bool {
	return max(len(a)-len(b), len(b)-len(a)) <= 1 && distance(a, b) == 1
}

// byPrefix returns the first candidate that is a prefix of the word, or has the word as a prefix:
// warning and warn.
func byPrefix(word string, candidates []string) string {
	const enough = 3
	for _, c := range candidates {
		if min(len(word), len(c)) >= enough && (strings.HasPrefix(word, c) || strings.HasPrefix(c, word)) {
			return c
		}
	}
	return ""
}

// Fold normalizes keys, so that case and the choice between - and _ do not matter.
func Fold(s string) string {
	return strings.ToLower(strings.ReplaceAll(s, "-", "_"))
}

// distance returns the Damerau-Levenshtein distance (optimal string alignment): insertions,
// deletions, substitutions and transpositions of neighbours.
func distance(a, b string) int {
	older, old, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		old[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(old[j]+1, row[j-1]+1, old[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], older[j-2]+1)
			}
		}
		older, old, row = old, row, older
	}
	return old[len(b)]
}
