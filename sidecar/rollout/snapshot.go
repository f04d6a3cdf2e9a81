package rollout

import (
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"slices"
	"time"

	"outrider/scripting"
	"outrider/scripting/cases"
)

// A snapshot contains everything a version is built from. It is part of the files in
// state_dir.
type snapshot struct {
	Name  string    `json:"name"`          // file name of the script
	Code  []byte    `json:"code"`          // bundled
	Map   []byte    `json:"map,omitempty"` // source map; see scripting.Source
	Data  []byte    `json:"data,omitempty"`
	Tests [][]byte  `json:"tests,omitempty"`
	Kept  time.Time `json:"kept"`

	Generation int `json:"generation,omitempty"` // see save

	unbundled string // hash of the sources if they cannot be bundled, so that there is no Code; else ""
}

// identity identifies a version and its code.
type identity struct{ version, code string }

func (from *snapshot) source() scripting.Source {
	return scripting.Source{Name: from.Name, Code: from.Code, Map: from.Map}
}

// hash returns the name of the version.
func (from *snapshot) hash() string {
	if from.Name == noScriptName {
		return NoScript
	}
	return hashOf(append([][]byte{from.Code, from.Data}, from.Tests...)...)
}

func (from *snapshot) codeHash() string { return hashOf(from.Code) }

func (from *snapshot) identity() identity { return identity{from.hash(), from.codeHash()} }

func (from *snapshot) size() int {
	n := len(from.Code) + len(from.Map) + len(from.Data)
	for _, tests := range from.Tests {
		n += len(tests)
	}
	return n
}

func (from *snapshot) subject(s Settings) cases.Subject {
	return cases.Subject{Source: from.source(), Options: s.scripting(from), Clusters: s.Clusters, Imports: s.Imports, MaxBody: s.MaxBody, Listeners: s.ListenerNames}
}

// hashOf returns the short name of a version, a hash of everything that affects its decisions.
func hashOf(parts ...[]byte) string { return hashOfEach(slices.Values(parts)) }

// hashOfEach is hashOf for parts that need not be in memory together.
func hashOfEach(parts iter.Seq[[]byte]) string {
	sum := sha256.New()
	for part := range parts {
		one := sha256.Sum256(part)
		sum.Write(one[:])
	}
	return hex.EncodeToString(sum.Sum(nil))[:7]
}
