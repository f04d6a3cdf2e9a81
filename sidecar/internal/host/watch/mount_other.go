//go:build !linux

package watch

// IsMount always returns false: this system has no containers.
func IsMount(string) bool { return false }
