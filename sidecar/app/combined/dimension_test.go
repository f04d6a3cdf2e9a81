package combined

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
)

// A dimension is a set of choices, of which exactly one applies to a setup or a request.
type dimension[T any] struct {
	name    string
	choices []choice[T]
}

// A choice is one row of a dimension.
type choice[T any] struct {
	name   string
	weight int      // relative to the other rows
	apply  func(*T) // nil changes nothing
}

// draw applies one choice of each dimension to target, in their order. Each dimension has its own
// random numbers, so that a new one does not change what a key draws from the others.
func draw[T any](key string, dimensions []dimension[T], target *T) (drawn labels) {
	for _, d := range dimensions {
		c := d.pick(newRand(key, d.name))
		if c.apply != nil {
			c.apply(target)
		}
		drawn = append(drawn, d.label(c))
	}
	return drawn
}

func newRand(key ...string) *rand.Rand {
	return rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, key))))
}

func (d dimension[T]) pick(random *rand.Rand) (picked choice[T]) {
	total := 0
	for _, c := range d.choices {
		if total += c.weight; random.IntN(total) < c.weight {
			picked = c
		}
	}
	return picked
}

func (d dimension[T]) label(c choice[T]) string { return d.name + ": " + c.name }

// labels name choices with their dimensions.
type labels []string

func allLabels[T any](dimensions []dimension[T]) (all labels) {
	for _, d := range dimensions {
		for _, c := range d.choices {
			all = append(all, d.label(c))
		}
	}
	return all
}

// String leaves out the features that are not used.
func (l labels) String() string {
	var used []string
	for _, label := range l {
		if !strings.HasSuffix(label, ": none") {
			used = append(used, label)
		}
	}
	return strings.Join(used, "; ")
}
