// Package redirect leads the TCP connections that arrive at one port of a network namespace to another port.
package redirect

import (
	"fmt"
	"strconv"
	"strings"
)

// Rule redirects the connections to the port From, unless they come from inside the namespace.
type Rule struct{ From, To uint16 }

// Parse reads FROM:TO.
func Parse(text string) (Rule, error) {
	first, second, _ := strings.Cut(text, ":")
	from, to := port(first), port(second)
	if from == 0 || to == 0 || from == to {
		return Rule{}, fmt.Errorf("%q is not FROM:TO, two different ports from 1 to 65535, such as 3000:6185", text)
	}
	return Rule{from, to}, nil
}

// port returns 0 if the text is no port.
func port(text string) uint16 {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(n)
}
