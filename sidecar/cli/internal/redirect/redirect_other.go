//go:build !linux

package redirect

import "errors"

var errNotLinux = errors.New("only Linux can do that")

// Set returns an error, because the rule needs Linux.
func (Rule) Set() (onlyOwn bool, err error) { return false, errNotLinux }

// Check returns an error, because the rule needs Linux.
func Check() error { return errNotLinux }

// DropCapabilities does nothing, because only Linux has capabilities.
func DropCapabilities() error { return nil }
