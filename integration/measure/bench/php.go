package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// phpScenario returns the scenario in which an app's only entry file answers, and the backend gets nothing.
func phpScenario() scenario {
	s := fileScenario("php", "A PHP page of 2 kB, from PHP-FPM on a Unix domain socket", strings.Repeat(".", 2*kilobyte))
	s.php, s.conduct = true, (*bench).takeTurnsWithPHP
	return s
}

// takeTurnsWithPHP is takeTurns with one PHP-FPM for all contenders.
func (b *bench) takeTurnsWithPHP(ctx context.Context) (_ results, err error) {
	socket := filepath.Join(b.dir, "php.sock")
	fpm, err := b.startPHP(socket)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err = errors.Join(err, fpm.stop()); err != nil {
			err = fmt.Errorf("%w\n%s:%s", err, fpm.name, fpm.lastWords())
		}
	}()
	if err := fpm.accepts(ctx, "unix", socket); err != nil {
		return nil, err
	}
	b.furnish = func(at *site) error {
		at.PHP = socket
		return at.publish("index.php", fmt.Sprintf("<?php echo str_repeat('.', %d);", b.bodyBytes))
	}
	return b.takeTurns(ctx)
}

// startPHP starts PHP-FPM on the cores of the load, with the system's php.ini.
func (b *bench) startPHP(socket string) (*process, error) {
	path, err := find(phpProgram())
	if err != nil {
		return nil, err
	}
	config, log := filepath.Join(b.dir, "php-fpm.conf"), filepath.Join(b.dir, "php-fpm.log")
	text := fmt.Sprintf("[global]\nerror_log = %s\n[www]\nlisten = %s\npm = static\npm.max_children = 4\n", log, socket)
	if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
		return nil, fmt.Errorf("configure PHP-FPM: %w", err)
	}
	// OPcache would not keep a file during the first seconds after it was written.
	arguments := []string{"-F", "--allow-to-run-as-root", "-y", config, "-d", "opcache.file_update_protection=0"}
	return start(launch{name: "php-fpm", path: path, arguments: arguments, cores: b.layout.load, log: log})
}

// phpProgram returns the name of PHP-FPM's program, to which Debian adds the version.
func phpProgram() string {
	if installed, _ := filepath.Glob("/usr/sbin/php-fpm*"); len(installed) > 0 {
		return filepath.Base(installed[0])
	}
	return "php-fpm"
}
