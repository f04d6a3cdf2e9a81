package compose

import (
	"bytes"
	"path"
	"slices"
	"strings"
)

// This file keeps the configurations working that expect the gossip key in /run/outrider.

// formerKeyFolder is the folder of the gossip key in those configurations.
const formerKeyFolder = "/run/outrider"

// placeKey returns the folder on which the member mounts the key. The key stays where it was if it can,
// because a running container keeps its mounts while its sidecar follows the new configuration.
func (m *member) placeKey(earlier EarlierConfig) string {
	if !bytes.Contains(earlier.Text, []byte(formerKeyFolder+keyFile)) {
		return keyFolder
	}
	if m.service.mountsOn("/run") || m.service.mountsOn("/var/run") { // in most images, one is a link to the other
		if !earlier.Stays {
			m.note("the mount of %s on /run or /var/run can hide the gossip key, so the key moves to %s; run `up -d` now, because `restart` keeps the old mount", m.Service, keyFolder)
			return keyFolder
		}
		m.note("the mount of %s on /run or /var/run can hide the gossip key; write %s as gossip.secret_file in its outrider.yaml, and run init again", m.Service, keyFolder+keyFile)
	}
	return formerKeyFolder
}

// mountsOn reports whether the service has a volume or a tmpfs on a folder.
func (s *service) mountsOn(folder string) bool {
	var targets []string
	for _, tmpfs := range s.resolveAll(s.get("tmpfs")) {
		target, _, _ := strings.Cut(tmpfs, ":")
		targets = append(targets, target)
	}
	for _, volume := range items(s.get("volumes")) {
		if long, ok := volume.(mapping); ok {
			volume = long.get("target")
		}
		parts := strings.Split(s.resolve(volume), ":") // [SOURCE:]TARGET[:MODE]
		targets = append(targets, parts[min(1, len(parts)-1)])
	}
	return slices.ContainsFunc(targets, func(target string) bool { return path.Clean(target) == folder })
}
