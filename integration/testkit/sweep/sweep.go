// Package sweep keeps go test quick where a test repeats one check for many inputs. Such a test tries a
// sample, unless TEST_SWEEP is set, as it is in make sweep.
package sweep

import "os"

// Variable is the name of the environment variable that asks for all inputs.
const Variable = "TEST_SWEEP"

// Full reports whether tests try all their inputs.
func Full() bool { return os.Getenv(Variable) != "" } //nolint:forbidigo // only tests call this

// Size returns full in a full sweep, and sample otherwise.
func Size[T any](sample, full T) T {
	if Full() {
		return full
	}
	return sample
}

// Every returns all inputs in a full sweep, and otherwise every nth, beginning with the first.
func Every[T any](n int, inputs []T) (chosen []T) {
	for i := 0; i < len(inputs); i += Size(n, 1) {
		chosen = append(chosen, inputs[i])
	}
	return chosen
}
