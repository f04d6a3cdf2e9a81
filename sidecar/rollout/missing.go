package rollout

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"outrider/scripting"
	"outrider/scripting/spelling"
)

// Clients can choose computed names, so their number and length are limited.
const (
	maxMissing     = 32
	maxMissingName = 100
)

// missingClusters are clusters that note the names which a script looks for in vain.
type missingClusters struct {
	scripting.Clusters

	mu    sync.Mutex // guards names
	names []string
}

// Health implements scripting.Clusters.
func (m *missingClusters) Health(name string) (healthy, total int, ok bool) {
	if healthy, total, ok = m.Clusters.Health(name); !ok && name != "" && len(name) <= maxMissingName {
		m.note(name)
	}
	return healthy, total, ok
}

// Load implements scripting.LoadReader.
func (m *missingClusters) Load(name string) scripting.ClusterLoad {
	if loads, ok := m.Clusters.(scripting.LoadReader); ok {
		return loads.Load(name)
	}
	return scripting.ClusterLoad{}
}

func (m *missingClusters) note(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.names) < maxMissing && !slices.Contains(m.names, name) {
		m.names = append(m.names, strings.Clone(name))
	}
}

func (m *missingClusters) all() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.names)
}

func hasCluster(among scripting.Clusters, name string) bool {
	_, _, ok := among.Health(name)
	return ok
}

// newlyNamed returns an error if the code of a version names a missing cluster, unless the active
// version does so too; else nil.
func (s *version) newlyNamed(active *version) error {
	for _, name := range s.namedMissing {
		if slices.Contains(active.namedMissing, name) {
			continue
		}
		for _, message := range s.script.UnknownClusters() {
			if strings.Contains(message, "returns "+strconv.Quote(name)) {
				return errors.New(message)
			}
		}
		return fmt.Errorf("%s: ctx.ask names %s", s.name(), s.describeMissing(name))
	}
	return nil
}

func (s *version) describeMissing(name string) string {
	return fmt.Sprintf("%q, which is not a cluster%s", s.mask(name), spelling.DidYouMean(name, s.config.Clusters.Names()))
}

// heldBack explains that a change waits for a missing cluster.
func heldBack(missing error) error {
	return fmt.Errorf("%w (the change is held back until script and configuration agree; `outrider reload --force` applies it as it is)", missing)
}
