//go:build !linux || portable

package stream

import "os"

// WriteFile writes nothing: on this system the caller copies the file.
func (*Conn) WriteFile(*os.File, int64, int64) (int64, error) { return 0, nil }
