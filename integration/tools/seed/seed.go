// Package seed gives tests with a random generator of their own the same seed as those that use rapid.
package seed

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Of returns the value of RAPID_SEED, which make test sets, or else a random seed. It logs how to
// repeat the test.
func Of(t testing.TB) uint64 {
	t.Helper()
	seed := rand.Uint64()
	if text := os.Getenv("RAPID_SEED"); text != "" { //nolint:forbidigo // only tests call this
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("RAPID_SEED must be a number: %v", err)
		}
	}
	t.Logf("RAPID_SEED=%d repeats this test", seed)
	return seed
}

// Rand returns a generator with the seed from Of.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(Of(t), 0))
}
