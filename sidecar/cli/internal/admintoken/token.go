// Package admintoken generates the admin token of a sidecar, publishes it on its machine, and finds it there for
// the other commands.
package admintoken

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"outrider/scripting/support/textfile"
	"outrider/sidecar/admin"
	"outrider/sidecar/app"
	"outrider/sidecar/config"
	"outrider/sidecar/internal/host/watch"
)

// Source provides the tokens of the running sidecar's admin listener.
type Source struct {
	generated string // "" until it is needed
	locks     tokenLocks
}

// Load returns the token in the configured file, if there is one, and a generated one that
// stays the same for the life of the process. The generated one is published in a file where
// the other commands find it, once the sidecar has the port.
func (t *Source) Load(c config.Admin) (app.Token, error) {
	if t.generated == "" {
		t.generated = admin.NewToken()
	}
	publish := func() error { return t.publish(c.Listen) }
	withdraw := func() { t.withdraw(c.Listen) }
	if c.TokenFile == "" {
		return app.Token{Text: t.generated, Publish: publish, Withdraw: withdraw}, nil
	}
	text, err := Configured(c.TokenFile)
	return app.Token{Text: text, Local: t.generated, Withdraw: withdraw, Publish: func() error {
		_ = publish() // commands that can read the configured file work without it
		return nil
	}}, err
}

// publish writes the generated token where Published looks for it, and locks the file.
func (t *Source) publish(listen string) error {
	_, port, err := net.SplitHostPort(listen)
	if err != nil {
		return fmt.Errorf("admin.listen %q: %w", listen, err)
	}
	dir := ownTokenDir()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		// The container of an app may be read-only, or have no /tmp. Every container has /dev/shm.
		if dir = tokenDir("", "/dev/shm", os.Getuid()); os.Getenv("XDG_RUNTIME_DIR")+os.Getenv("TMPDIR") != "" || os.MkdirAll(dir, 0o700) != nil {
			return fmt.Errorf("directory for the admin token: %w", err)
		}
	}
	path := filepath.Join(dir, tokenFile(port))
	if err := admin.WriteToken(path, t.generated); err != nil {
		return err
	}
	t.locks.hold(listen, path)
	return nil
}

// withdraw removes the token file of a listener, unless another sidecar has replaced it.
func (t *Source) withdraw(listen string) {
	path := t.locks.release(listen)
	if path == "" {
		return
	}
	if token, err := admin.ReadToken(path); err == nil && token == t.generated {
		_ = os.Remove(path) // commands ignore a file without a lock
	}
}

func tokenFile(port string) string { return "admin-" + port + ".token" }

// ownTokenDir returns the folder in which this process publishes tokens.
func ownTokenDir() string { return tokenDir(os.Getenv("XDG_RUNTIME_DIR"), os.TempDir(), os.Getuid()) }

// tokenDir returns the folder in which a process of this user publishes tokens.
func tokenDir(runtimeDir, tempDir string, uid int) string {
	if runtimeDir != "" {
		return filepath.Join(runtimeDir, "outrider")
	}
	return filepath.Join(tempDir, fmt.Sprintf("outrider-%d", uid))
}

// tokenDirs returns the folders in which sidecars of this user may have published tokens: their
// environment can differ from ours, for example under a service manager. Root sees those of
// all users.
func tokenDirs() []string {
	uid := os.Getuid()
	dirs := []string{
		ownTokenDir(), tokenDir(fmt.Sprintf("/run/user/%d", uid), "", uid), tokenDir("", os.TempDir(), uid), tokenDir("", "/tmp", uid), tokenDir("", "/dev/shm", uid),
	}
	if uid == 0 {
		for _, pattern := range []string{"/run/outrider*/outrider", "/run/user/*/outrider", "/tmp/outrider-*"} {
			found, _ := filepath.Glob(pattern) // fails only if the pattern is malformed
			dirs = append(dirs, found...)
		}
	}
	slices.Sort(dirs[1:])
	return slices.DeleteFunc(slices.Compact(dirs), isNoDirectory)
}

// isNoDirectory reports whether something else has the name, such as a downloaded /tmp/outrider-2.0.0.tar.gz.
func isNoDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// PublishedAddresses returns the addresses for which running sidecars have published tokens. The
// port of one that has ended may belong to another program.
func PublishedAddresses() []string {
	var all []string
	for _, dir := range tokenDirs() {
		files, _ := filepath.Glob(filepath.Join(dir, tokenFile("*")))
		for _, file := range files {
			if !isTokenLocked(file) {
				continue
			}
			port := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(file), "admin-"), ".token")
			all = append(all, net.JoinHostPort("127.0.0.1", port))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Published returns the token that the sidecar with this admin address has published. It
// looks at the process that has the port first, because an old token may be left in our own
// folders.
func Published(address string) (string, error) {
	_, port, err := net.SplitHostPort(address)
	if err != nil || !IsLocal(address) {
		return "", fmt.Errorf("no token for the admin listener %s: set admin.token_file in the configuration", address)
	}
	paths := processTokenFiles(port)
	for _, dir := range tokenDirs() {
		paths = append(paths, filepath.Join(dir, tokenFile(port)))
	}
	var first error
	for _, path := range paths {
		token, err := admin.ReadToken(path)
		if err == nil {
			return token, nil
		}
		if first == nil || errors.Is(first, os.ErrNotExist) && !errors.Is(err, os.ErrNotExist) {
			first = err
		}
	}
	return "", fmt.Errorf("no token for the admin listener %s (is outrider running, as the same user?): %w", address, first)
}

// tokenForm matches what an Authorization field can carry: RFC 6750, section 2.1.
var tokenForm = regexp.MustCompile(`^[A-Za-z0-9._~+/-]+=*$`)

// Configured returns the token in the file that admin.token_file names. Owner and
// mode are not checked, because the operator chose the file: secrets of Kubernetes and
// compose are symbolic links, belong to root and may be readable by others.
func Configured(path string) (string, error) {
	text, err := watch.ReadFile(path, watch.MaxSize)
	if err != nil { // rare: loading the configuration has read the file before, and reports mode and owner
		return "", fmt.Errorf("admin.token_file: %w", err)
	}
	token := strings.TrimSpace(string(textfile.DecodeKeys(text)))
	if !tokenForm.MatchString(token) {
		return "", fmt.Errorf("admin.token_file: %s does not contain a token; it must be one line of letters, digits and -._~+/", path)
	}
	return token, nil
}
