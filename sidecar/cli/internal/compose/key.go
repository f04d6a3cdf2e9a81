package compose

import (
	"bytes"
	"path"
	"slices"
	"strings"
)

const (
	// keyFolder is the mount point of the gossip key. It is at the top, so that no mount of a project covers it.
	keyFolder = "/outrider-key"
	// formerKeyFolder is the place in the configurations of earlier releases.
	formerKeyFolder = "/run/outrider"
	keyFile         = "/gossip.key"
	// keyGroup is the group of the sidecar's image, which may read the key.
	keyGroup = "65532"
)

func keyProvider(folder string) provider {
	return provider{"outrider-key", folder, []string{"keygen", "--group-readable", "--if-absent", stateFolder + keyFile}, "Creates the gossip key of all sidecars, once."}
}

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
