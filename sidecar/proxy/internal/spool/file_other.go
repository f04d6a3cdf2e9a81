//go:build !linux

package spool

import (
	"errors"
	"os"
)

func createNameless(string) (*os.File, error) { return nil, errors.ErrUnsupported }

// flush does nothing, because only Linux charges the page cache to a container.
func flush(*os.File) error { return nil }
