package watch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// MaxSize is the maximum size of a file that is watched, or read whole without a limit of its own, in bytes.
// Larger ones count as unreadable.
const MaxSize = 4 << 20

// ErrTooLarge is returned by ReadFile for a file that is larger than its limit.
var ErrTooLarge = errors.New("the file is too large")

// tooLarge is an ErrTooLarge that names the limit.
type tooLarge string

func (e tooLarge) Error() string { return string(e) }

func (tooLarge) Is(target error) bool { return target == ErrTooLarge }

// ReadFile is os.ReadFile for files up to a limit. It never reads more than one byte beyond it.
func ReadFile(path string, limit int64) ([]byte, error) {
	var size int64
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		size = info.Size()
	}
	if size > limit {
		return nil, tooLarge(fmt.Sprintf("%s is %d bytes; the limit is %d", path, size, limit))
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	content := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead)) // io.ReadAll would allocate over twice the size
	_, err = content.ReadFrom(io.LimitReader(file, limit+1))
	if err == nil && int64(content.Len()) > limit { // a device, or it has just grown
		return nil, tooLarge(fmt.Sprintf("%s exceeds the limit of %d bytes", path, limit))
	}
	return content.Bytes(), err
}

// cause returns the part of an error that does not depend on the operation.
func cause(err error) error {
	if errors.Is(err, ErrTooLarge) {
		return ErrTooLarge
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Err
	}
	return err
}
