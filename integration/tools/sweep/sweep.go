// Package sweep keeps go test quick where a test repeats one check for many inputs. Such a test tries a
// sample, unless TEST_SWEEP is set, as it is in every suite of make test-all.
package sweep

import "os"

// Full reports whether tests try all their inputs.
func Full() bool { return os.Getenv("TEST_SWEEP") != "" } //nolint:forbidigo // only tests call this

// Size returns full in a full sweep, and sample otherwise.
func Size[T any](sample, full T) T {
	if Full() {
		return full
	}
	return sample
}
