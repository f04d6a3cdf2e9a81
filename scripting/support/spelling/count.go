package spelling

import "fmt"

// Count returns a number with its noun, as in "1 test" and "2 tests". The plural of the noun must be formed by an s.
func Count[N int | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
