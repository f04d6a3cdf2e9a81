package app

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"outrider/sidecar/config"
	"outrider/sidecar/internal/appenv"
	"outrider/sidecar/internal/authority"
	"outrider/sidecar/internal/tempfolder"
)

// interception holds what the sidecar needs to end the TLS of the app's calls, and the files for the app.
// While the sidecar serves, only module, cleanups and warningFiles change, on the goroutine that starts the app.
type interception struct {
	// authority is nil if the first configuration needed none.
	authority *authority.Authority
	// atStart is set if the first configuration intercepts a cluster. An app that the sidecar runs then gets the bundle.
	atStart bool

	// These are the absolute paths of the certificates that the app trusts, and of the files for Node
	// and Java. Each is empty if there is no such file.
	bundle, module, trustStore string

	// Each of these functions removes a temporary folder when the sidecar ends.
	cleanups []func()

	// With keepsWarnings, the module for an app that the sidecar runs also writes its warnings to warningFiles.
	keepsWarnings bool
	warningFiles  []string
}

// certificateFor returns the certificate for an intercepted host. It may be called from any goroutine.
func (a *App) certificateFor(host string) (*tls.Certificate, error) {
	if a.interception.authority == nil {
		return nil, errors.New("there is no certificate authority, because no cluster was intercepted at the start")
	}
	return a.interception.authority.Certificate(host)
}

// needsAuthority is also true for ca_file alone, so that an app never finds the file missing, and a
// reload can add the first intercepted cluster.
func needsAuthority(c *config.Config) bool {
	return c.Intercepts() || caFile(c) != ""
}

func caFile(c *config.Config) string {
	if c.Outbound == nil {
		return ""
	}
	return c.Outbound.CAFile
}

// openInterception creates the certificate authority and writes the files for the app, if c needs them.
func (a *App) openInterception(c *config.Config) error {
	a.interception.atStart = c.Intercepts()
	warnings, err := a.interception.open(c, a.options.Environment)
	for _, warning := range warnings {
		a.log.Warn(warning)
	}
	return err
}

// PrepareBundle creates the certificate authority in state_dir and writes outbound.ca_file with the files
// beside it, as the sidecar does at its start, for an app that starts before it.
func PrepareBundle(c *config.Config, environment []string) (warnings []string, err error) {
	switch {
	case c.Process != nil:
		return nil, errors.New("the sidecar runs the app (app.command), and writes the bundle itself before that starts")
	case c.StateDir == "" || caFile(c) == "":
		return nil, errors.New("set both state_dir, which keeps the key for the sidecar, and outbound.ca_file, which the app reads")
	}
	return new(interception).open(c, environment)
}

func (i *interception) open(c *config.Config, environment []string) (warnings []string, err error) {
	if needsAuthority(c) {
		if warnings, err = i.openAuthority(c, environment); err != nil {
			return warnings, err
		}
	}
	return append(warnings, i.openRuntimes(c, environment)...), nil
}

func (i *interception) openAuthority(c *config.Config, environment []string) (warnings []string, err error) {
	if c.Process != nil || c.StateDir == "" {
		i.authority, err = authority.New()
	} else if i.authority, err = authority.Open(c.StateDir); err != nil {
		err = fmt.Errorf("state_dir: %w", err)
	}
	switch {
	case err != nil:
		return nil, err
	case c.Process == nil && caFile(c) == "":
		return []string{"the app cannot trust the certificates for intercepted clusters: set outbound.ca_file and state_dir, or start it with `outrider run -- COMMAND`"}, nil
	case c.Process == nil && c.StateDir == "":
		warnings = append(warnings, "without state_dir, each start of the sidecar creates a new certificate authority, which a running app does not trust")
	}
	others, err := i.writeBundle(caFile(c), append([]string{authority.SystemRoots()}, appenv.TrustedFiles(environment)...))
	if others == 0 {
		warnings = append(warnings, "this system has no root certificates, so the app will trust only intercepted clusters; install ca-certificates, or set SSL_CERT_FILE")
	}
	return warnings, err
}

// writeBundle writes the authority's certificate and those of the trusted files to path, or to a
// temporary file if path is empty. It returns the number of the latter certificates.
func (i *interception) writeBundle(path string, trusted []string) (int, error) {
	// An earlier bundle may contain an authority that is gone.
	bundle, others := i.authority.Bundle(slices.DeleteFunc(trusted, func(file string) bool { return isSameFile(file, path) }))
	var err error
	if i.bundle, err = i.publish(path, "outrider-ca.pem", bundle); err != nil {
		return others, fmt.Errorf("the certificates for the app cannot be written: %w; set outbound.ca_file to a path in a writable directory", err)
	}
	return others, nil
}

// publish writes a file for the app, or a temporary one with this name if path is empty. It returns the
// absolute path.
func (i *interception) publish(path, name string, content []byte) (_ string, err error) {
	if path != "" {
		err = authority.Publish(path, content)
	} else if path, err = authority.PublishTemporary(name, content, temporaryDirs()...); err == nil {
		i.keepUntilClose(filepath.Dir(path))
	}
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

// temporaryDirs returns the places for temporary files. The second is writable in a read-only container.
func temporaryDirs() []string { return []string{os.TempDir(), "/dev/shm"} }

// keepUntilClose protects a temporary folder from cleaners, and has close remove it.
func (i *interception) keepUntilClose(folder string) {
	release := tempfolder.Keep(folder)
	i.cleanups = append(i.cleanups, func() {
		release()
		_ = os.RemoveAll(folder) // nothing secret is left if this fails
	})
}

func isSameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

func (i *interception) close() {
	for _, cleanup := range i.cleanups {
		cleanup()
	}
}
