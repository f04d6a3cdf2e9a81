// Package image turns the running program into the build context of a container image. Users who have
// installed a package have neither the source nor Go.
package image

import (
	"archive/tar"
	"debug/elf"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
)

//go:embed Dockerfile
var dockerfile []byte

// WriteContext writes a tar archive for `docker build -`. It contains a Dockerfile, the program, the file with
// root certificates, and the licenses that were installed with the program. Equal files give an equal archive,
// so a second build keeps the image, and Compose does not replace its containers.
func WriteContext(out io.Writer, program, roots string) error {
	entries, err := readEntries(program, roots)
	if err != nil {
		return err
	}
	archive := tar.NewWriter(out)
	for _, e := range entries {
		if err := archive.WriteHeader(&tar.Header{Name: e.name, Mode: e.mode, Size: int64(len(e.content))}); err != nil {
			return err
		}
		if _, err := archive.Write(e.content); err != nil {
			return err
		}
	}
	return archive.Close()
}

// An entry is a file of the archive, or a folder if its name ends with a slash.
type entry struct {
	name    string
	mode    int64
	content []byte
}

func readEntries(program, roots string) ([]entry, error) {
	code, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	certificates, err := os.ReadFile(roots)
	if err != nil {
		return nil, fmt.Errorf("read the root certificates for the image: %w; install ca-certificates, or set SSL_CERT_FILE", err)
	}
	entries := []entry{{"Dockerfile", 0o644, dockerfile}}
	for _, folder := range []string{"folder/", "root/", "root/etc/", "root/etc/ssl/", "root/etc/ssl/certs/", "root/licenses/"} {
		entries = append(entries, entry{folder, 0o755, nil})
	}
	entries = append(entries, entry{"root/outrider", 0o755, code}, entry{"root/etc/ssl/certs/ca-certificates.crt", 0o644, certificates})
	for _, name := range []string{"LICENSE", "THIRD_PARTY_NOTICES"} {
		if text, err := os.ReadFile(filepath.Join(filepath.Dir(program), "../share/doc/outrider", name)); err == nil {
			entries = append(entries, entry{"root/licenses/" + name, 0o644, text})
		}
	}
	return entries, nil
}

// Program returns the file of the running program, or an error if that cannot run in an otherwise empty image.
func Program() (string, error) {
	if runtime.GOOS != "linux" {
		return "", errors.New("containers need a program for Linux")
	}
	path, err := os.Executable()
	if err != nil {
		return "", err
	}
	file, err := elf.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	if slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return "", errors.New("this program needs the system's C library, because it was built without CGO_ENABLED=0")
	}
	return path, nil
}
