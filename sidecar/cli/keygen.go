package cli

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"outrider/sidecar/config"
)

func keygenCommand() *cobra.Command {
	var ifAbsent string
	cmd := &cobra.Command{
		Use:   "keygen",
		Short: "Generate a key for gossip.secret_file",
		Long: `Print a new key for sidecars to share: 32 random bytes in base64.

With --if-absent the key is written to FILE, with mode 0600. If FILE exists, it is
checked and left as it is. Several processes that start at once end up with one key.
To rotate the key without losing a peer, give every sidecar a file with the old key
first and the new one below it, then with the new one first, then with the new one
alone.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("if-absent") {
				_, err := fmt.Fprintln(cmd.OutOrStdout(), newKey())
				return err
			}
			return ensureKey(cmd.OutOrStdout(), ifAbsent)
		},
	}
	cmd.Flags().StringVar(&ifAbsent, "if-absent", "", "write the key to this `FILE`, unless it exists")
	return cmd
}

// newKey returns 32 random bytes, for AES-256, in base64.
func newKey() string {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // crypto/rand never fails: it ends the program instead
	return base64.StdEncoding.EncodeToString(key)
}

// ensureKey writes a new key to the file at path, unless the file exists.
func ensureKey(out io.Writer, path string) error {
	if path == "" {
		return errors.New("--if-absent needs a file name")
	}
	err := writeKey(path, newKey()+"\n")
	if errors.Is(err, fs.ErrExist) {
		return checkKeys(out, path)
	}
	if err == nil {
		_, err = fmt.Fprintf(out, "%s written: a new key, readable only by this user\n", path)
	}
	return err
}

// checkKeys checks the existing file of keys at path, and prints how many it holds.
func checkKeys(out io.Writer, path string) error {
	keys, err := config.ReadKeys(path)
	if err != nil {
		return fmt.Errorf("%s already exists but is not usable; remove or fix it: %w", path, err)
	}
	_, err = fmt.Fprintf(out, "%s already exists, with %s; left unchanged\n", path, count(len(keys), "key"))
	return err
}

// writeKey writes a new file that only this user can read. It returns fs.ErrExist if the
// file exists. It writes a temporary file and links it to path, so that no reader sees
// half a key and the first of several writers wins.
func writeKey(path, text string) (err error) {
	if _, err := os.Lstat(path); err == nil {
		return fs.ErrExist // also if the folder is read-only
	}
	folder := filepath.Dir(path)
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return fmt.Errorf("create the key's directory: %w", err)
	}
	file, err := os.CreateTemp(folder, "."+filepath.Base(path)+"-*") // with mode 0600
	if err != nil {
		return fmt.Errorf("write the key: %w", err)
	}
	defer func() { err = errors.Join(err, os.Remove(file.Name())) }()
	_, err = file.WriteString(text)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return fmt.Errorf("write the key: %w", err)
	}
	if err := os.Link(file.Name(), path); err != nil {
		return fmt.Errorf("write the key: %w", err)
	}
	return nil
}
