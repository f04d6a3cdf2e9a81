package gossip

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// Info is a sidecar's description of itself. Each string but Rollout has at most MaxInfo bytes.
type Info struct {
	Version  string // of the program
	Script   string // hash of the active script
	Config   string // hash of the active configuration
	Fronts   string // address of its app, such as "10.0.0.7:8080"; empty: none
	Draining bool   // about to leave; see also the State Draining
	Service  Service

	// Rollout says what has become of the script in its files, in at most MaxRollout bytes that gossip
	// does not interpret.
	Rollout string
	// Clusters identifies its clusters. Peers receive the first ones, as many as fit into the
	// metadata: at least MinFingerprints.
	Clusters Fingerprints
	// Release names the Helm release that has installed it, and does not change; empty: none. It has to
	// fit into the room that the other strings leave in the metadata.
	Release string
}

// MaxInfo and MaxRollout limit the strings of an Info, so that all of them and MinFingerprints fit into
// the 512 bytes of metadata beyond which memberlist panics.
const (
	MaxInfo         = 64
	MaxRollout      = 96
	MinFingerprints = 15
)

func (i Info) validate() error {
	if len(i.Rollout) > MaxRollout {
		return fmt.Errorf("gossip: the state of the script has %d bytes; at most %d can be sent to peers", len(i.Rollout), MaxRollout)
	}
	for name, s := range map[string]string{
		"version": i.Version, "script hash": i.Script, "configuration hash": i.Config, "app address": i.Fronts, "service name": i.Service.Name,
		"release name": i.Release,
	} {
		if len(s) > MaxInfo {
			return fmt.Errorf("gossip: the %s has %d bytes; at most %d can be sent to peers", name, len(s), MaxInfo)
		}
	}
	if i.Release != "" && len(i.Version+i.Script+i.Config+i.Fronts+i.Service.Name+i.Release) >= 5*MaxInfo {
		return fmt.Errorf("gossip: the metadata has no room for the release name %q", i.Release)
	}
	return nil
}

// Peer is another sidecar.
type Peer struct {
	Name     string         // as configured; not necessarily unique
	ID       string         // the name and a random suffix, new at each start
	Address  netip.AddrPort // for gossip
	Observer Observer       // its ID in claims; 0 if its metadata cannot be read
	Info     Info
	Since    time.Time // when this sidecar first saw it alive
	Started  time.Time // of its process, by its own clock; zero if its metadata cannot be read
}

// Metadata has the format
//
//	version(1) observer(8) flags(1) version, script, config, fronts, each: length(1) text,
//	start of the process in Unix milliseconds(8), revision of the service(8), service,
//	length(1) rollout, count(1) fingerprints(4 each), length(1) release
//
// Bytes after that belong to later versions and are ignored. The metadata may end after the start, the
// service or the fingerprints, if the rest is empty. A service without a name is none.
const (
	flagsAt      = 9
	flagDraining = 1
	flagFarewell = 2 // always set, because some peers wait for the sidecar's [farewell] only if they see it
)

// metadata describes a member; memberlist replicates it.
type metadata struct {
	observer Observer
	started  time.Time
	info     Info
	revision uint64 // of info.Service; see notice
}

func encodeMeta(m metadata) []byte {
	b := binary.BigEndian.AppendUint64([]byte{wireVersion}, uint64(m.observer))
	i, flags := m.info, byte(flagFarewell)
	if i.Draining {
		flags |= flagDraining
	}
	b = append(b, flags)
	for _, s := range []string{i.Version, i.Script, i.Config, i.Fronts} {
		b = appendString(b, s)
	}
	b = binary.BigEndian.AppendUint64(b, uint64(m.started.UnixMilli()))
	more := i.Rollout != "" || i.Clusters.Len() > 0 || i.Release != ""
	if more || i.Service.Name != "" {
		b = appendService(binary.BigEndian.AppendUint64(b, m.revision), i.Service)
	}
	var release []byte
	if i.Release != "" {
		release = appendString(nil, i.Release)
	}
	if more {
		b = appendFingerprints(appendString(b, i.Rollout), i.Clusters, memberlist.MetaMaxSize-len(release))
	}
	return append(b, release...)
}

func decodeMeta(b []byte) (m metadata, ok bool) {
	if len(b) < 10 || b[0] != wireVersion {
		return metadata{}, false
	}
	i := &m.info
	m.observer, i.Draining = Observer(binary.BigEndian.Uint64(b[1:])), b[flagsAt]&flagDraining != 0
	b = b[10:]
	for _, s := range []*string{&i.Version, &i.Script, &i.Config, &i.Fronts} {
		if *s, b, ok = cutString(b); !ok {
			return metadata{}, false
		}
	}
	if len(b) < 8 {
		return metadata{}, false
	}
	m.started, b = time.UnixMilli(int64(binary.BigEndian.Uint64(b))), b[8:]
	if len(b) >= 8 {
		if service, _, ok := cutService(b[8:]); ok {
			i.Service, m.revision = service, binary.BigEndian.Uint64(b)
		}
		if rollout, rest, ok := cutString(afterService(b[8:])); ok && len(rollout) <= MaxRollout {
			i.Rollout = rollout
			i.Clusters, rest = cutFingerprints(rest)
			i.Release, _, _ = cutString(rest)
		}
	}
	return m, i.validate() == nil
}

// afterService returns the bytes that follow a service, even one without a name.
func afterService(b []byte) []byte {
	const flagsAndPort = 3
	_, rest, ok := cutString(b[min(flagsAndPort, len(b)):])
	if !ok {
		return nil
	}
	return rest
}
