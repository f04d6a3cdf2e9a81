package program

import (
	"errors"
	"os"
)

// Save creates or replaces a file in the temporary folder in one step, with the mode 0600. os.WriteFile empties a
// file first, and on a busy machine it can stay empty for so long that a sidecar takes that for an edit.
func Save(path string, content []byte) error {
	draft, err := os.CreateTemp("", "draft") // not beside the file, where a new name counts as a change too
	if err != nil {
		return err
	}
	_, err = draft.Write(content)
	if err = errors.Join(err, draft.Close()); err == nil {
		err = os.Rename(draft.Name(), path)
	}
	if err != nil {
		_ = os.Remove(draft.Name())
	}
	return err
}
