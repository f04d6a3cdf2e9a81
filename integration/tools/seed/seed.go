// Package seed gives tests with a random generator of their own the same seed as those that use rapid.
package seed

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// fixed returns the value of RAPID_SEED.
func fixed() string { return os.Getenv("RAPID_SEED") } //nolint:forbidigo // only tests call this

// Of returns the value of RAPID_SEED, which make test sets, or else a random seed. It logs how to
// repeat the test.
func Of(t testing.TB) uint64 {
	t.Helper()
	seed := rand.Uint64()
	if text := fixed(); text != "" {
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

// Cases returns how many random cases a test tries: n with a fixed seed, and ten times as many with a
// random one, as in make fuzz.
func Cases(n int) int {
	if fixed() == "" {
		return 10 * n
	}
	return n
}
