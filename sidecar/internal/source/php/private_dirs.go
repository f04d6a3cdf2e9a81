package php

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"syscall"
	"time"

	"outrider/scripting/support/textfile"
	"outrider/sidecar/internal/host/watch"
	"outrider/sidecar/internal/source/folder"
)

// privateDirs finds the directories of a site that their .htaccess denies. It parses each version of such a file
// only once.
type privateDirs struct {
	top  string
	busy busyDirs

	mu     sync.RWMutex
	parsed map[folder.Version]access
}

const (
	accessFile = ".htaccess"
	mostParsed = 4096 // Each deployment adds versions.
)

// check returns an error if a file below the top is in a private directory, or if it cannot tell.
func (p *privateDirs) check(name string) error {
	dir, _ := path.Split(name)
	if p.busy.isPublic(dir) {
		return nil
	}
	err := p.lookUp(name)
	if err == nil {
		p.busy.notePublic(dir)
	}
	return err
}

// lookUp takes a system call for each directory above a file, until one has a rule.
func (p *privateDirs) lookUp(name string) error {
	for dir := name; dir != ""; {
		dir, _ = path.Split(strings.TrimSuffix(dir, "/"))
		switch rule, err := p.accessAt(p.top + "/" + dir + accessFile); {
		case err != nil:
			return fmt.Errorf("cannot read %s, which may deny access: %w", dir+accessFile, err)
		case rule == denied:
			return fmt.Errorf("%s denies access; if this file is public, give its directory an .htaccess with Require all granted", dir+accessFile)
		case rule == granted:
			return nil
		}
	}
	return nil
}

// accessAt follows a link anywhere, since packages keep these files in /etc.
func (p *privateDirs) accessAt(file string) (access, error) {
	version, err := folder.VersionAt(file)
	switch {
	case errors.Is(err, syscall.ENOENT), err == nil && version.Size() == 0: // a pipe or a device has no size either
		return inherited, nil
	case err != nil:
		return inherited, err
	}
	p.mu.RLock()
	rule, known := p.parsed[version]
	p.mu.RUnlock()
	if known {
		return rule, nil
	}
	isSettled := version.IsSettled(time.Now())
	if rule, err = readAccess(file); err == nil && isSettled {
		p.remember(file, version, rule)
	}
	return rule, err
}

// remember keeps a rule, unless the file was replaced while it was read.
func (p *privateDirs) remember(file string, version folder.Version, rule access) {
	if now, err := folder.VersionAt(file); err != nil || now != version {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.parsed == nil || len(p.parsed) >= mostParsed {
		p.parsed = make(map[folder.Version]access)
	}
	p.parsed[version] = rule
}

func readAccess(file string) (access, error) {
	content, err := watch.ReadFile(file, watch.MaxSize)
	if err != nil {
		return inherited, err
	}
	text, err := textfile.Decode(content)
	return parseAccess(string(text)), err
}
