//go:build !linux || portable

package stream

// WriteFile writes nothing: on this system the caller copies the file.
func (*Conn) WriteFile(int, int64, int64) (int64, error) { return 0, nil }
