package decision

import (
	"errors"
	"fmt"

	"outrider/scripting/internal/engine/chars"
	"outrider/scripting/internal/engine/jsvalue"
	"outrider/scripting/support/fieldpath"
)

// A Mirror is a cluster that gets a copy of the request. It does not change once it is read.
type Mirror struct {
	Cluster string
	Ignore  []string // the fields in which its response may differ, as [fieldpath.Path.String] writes them
}

// Limits on mirror.ignore.
const (
	maxIgnored     = 100  // paths
	maxIgnoredPath = 1000 // bytes of each
)

func (d *Decision) readMirror(v jsvalue.Value, call Call) (err error) {
	if v.IsNothing() {
		return nil
	}
	m, cluster, place := new(Mirror), v, "mirror"
	if object, ok := v.Members(); ok {
		if key, found := object.UnknownKey([]string{"cluster", "ignore"}); found {
			return fmt.Errorf("mirror has the unknown key %q; expected cluster or ignore", chars.ShortName(key))
		}
		if m.Ignore, err = readIgnored(object.Get("ignore")); err != nil {
			return err
		}
		cluster, place = object.Get("cluster"), "mirror.cluster"
	}
	switch {
	case cluster.Kind == jsvalue.KindNull, cluster.IsUnknown():
		return nil
	case !isName(cluster):
		return fmt.Errorf("%s is %s; expected a cluster name", place, cluster.Describe())
	}
	if _, err := call.Usable(cluster.Text); err != nil {
		return fmt.Errorf("%w (mirror)", err)
	}
	m.Cluster = cluster.Text
	d.setMirror(m)
	return nil
}

func readIgnored(v jsvalue.Value) (all []string, err error) {
	if v.IsNothing() {
		return nil, nil
	}
	length, ok := v.Length()
	if !ok {
		return nil, fmt.Errorf("mirror.ignore is %s; expected a list such as ['items[].id']", v.Describe())
	}
	if length > maxIgnored {
		return nil, fmt.Errorf("mirror.ignore has %d paths; it can have %d, and * stands for any key", length, maxIgnored)
	}
	for i := range length {
		item := v.Item(i)
		if item.IsUnknown() {
			continue
		}
		path, err := readIgnoredPath(item)
		if err != nil {
			return nil, fmt.Errorf("mirror.ignore[%d] is %s; %w", i, item.Describe(), err)
		}
		all = append(all, path.String())
	}
	return all, nil
}

func readIgnoredPath(v jsvalue.Value) (fieldpath.Path, error) {
	if v.Kind != jsvalue.KindText || len(v.Text) > maxIgnoredPath {
		return nil, errors.New("expected a path such as 'items[].id'")
	}
	return fieldpath.Parse(v.Text)
}

// setMirror sets the mirror, which may be nil. The cluster that gets the request is not its own mirror, which may
// happen where weights choose it.
func (d *Decision) setMirror(m *Mirror) {
	if m != nil && m.Cluster != d.Cluster {
		d.Mirror = m
	}
}

// MirrorCluster returns the cluster that gets a copy; "" if there is none.
func (d *Decision) MirrorCluster() string {
	if d.Mirror == nil {
		return ""
	}
	return d.Mirror.Cluster
}
