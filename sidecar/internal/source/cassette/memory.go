package cassette

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
)

// MaxBody is the size of the largest response body that is recorded, in bytes.
const MaxBody = 10 << 20

const (
	programSize   = 8 << 20 // the least that a sidecar needs beside its cassettes
	indexSize     = 1 << 10 // the least that an entry needs beside its text
	loadSize      = 136     // what it needs in addition while its file is loaded
	vaultOverhead = 3       // the vault takes about so many times the size of its values
	entryCopies   = 5       // an entry takes about so many times its size while it is indexed or played
	bodyCopies    = 8       // a body takes about so many times its size while it is recorded
)

// Memory limits the cassettes of a sidecar, which holds all their entries. Files load as long as they can fit at
// all. Recording stops much earlier, so that the sidecar keeps room for its work. A nil Memory has no limit.
// It may be used from any goroutine.
type Memory struct {
	Total int64 // bytes of the container; 0 if that is unknown

	mu   sync.Mutex       // guards used
	used map[string]int64 // by file
}

func weightOf(text []byte) int64 { return int64(len(text)) + indexSize }

func (m *Memory) use(file string, size int64) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.used == nil {
		m.used = map[string]int64{}
	}
	m.used[file] = size
}

// Keep stops counting all files but these.
func (m *Memory) Keep(files []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.used, func(file string, _ int64) bool { return !slices.Contains(files, file) })
}

// room returns how much of a share of the memory, in percent, the other cassettes leave to a file.
func (m *Memory) room(file string, share int64) int64 {
	if m == nil || m.Total == 0 {
		return math.MaxInt64
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	room := m.Total / 100 * share
	for other, size := range m.used {
		if other != file {
			room -= size
		}
	}
	return room
}

// exceeded returns the error for what does not fit. what ends with its verb.
func exceeded(what string, total int64) error {
	return fmt.Errorf("%s too large for a memory limit of %d MiB; raise the container's limit, or remove recordings that no test needs", what, total>>20)
}

// checkFile returns an error if entries of this weight would get the sidecar killed.
func (m *Memory) checkFile(file string, size int64) error {
	if size > m.room(file, 100)-programSize {
		return fileTooLarge(file, m.Total)
	}
	return nil
}

func fileTooLarge(file string, total int64) error { return exceeded("the cassette "+file+" is", total) }

// checkBody returns an error if a response body of this size cannot be recorded.
func (c *Cassette) checkBody(size int) error {
	const share = 75
	switch m := c.options.Memory; {
	case size > MaxBody:
		return c.notRecorded(fmt.Errorf("its response is larger than %d bytes", MaxBody))
	case int64(size)*bodyCopies > m.room("", share):
		return c.notRecorded(exceeded("its response and the cassettes are", m.Total))
	}
	return nil
}

// checkRoom returns an error if a new entry would let the cassettes outgrow their share. The caller holds mu.
func (c *Cassette) checkRoom(e *entry, l *lookup) error {
	const share = 50
	growth := weightOf(e.text)
	learned := int64(len(c.progress.recorded)*indexSize + c.rules.vault.Size()*vaultOverhead)
	if c.index.size+learned+growth <= c.options.Memory.room(c.options.File, share) {
		return nil
	}
	if c.options.Mode == Record {
		if earlier, _ := c.earlier(e, l); len(earlier) > 0 && growth < 2*weightOf(earlier[0].text) {
			return nil // it takes the place of that one
		}
	}
	return exceeded("the cassettes are", c.options.Memory.Total)
}
