// Package cassette records requests to a service and its responses in a HAR file, and answers
// the same requests from it later. It replaces credentials before it writes anything. It knows
// nothing about connections.
package cassette

import (
	"errors"
	"io/fs"
	"slices"
	"sync"
	"time"
)

// Mode selects what a cassette answers and what it records.
type Mode string

// Values of Mode.
const (
	Auto   Mode = "auto"   // answer known requests, record others
	Play   Mode = "play"   // answer known requests, refuse others
	Record Mode = "record" // record all requests
)

// Options configure a Cassette.
type Options struct {
	File   string
	Mode   Mode
	Match  []string // parts of a request that must be equal: method, path, query, body, header:NAME
	Redact []string // more names of credentials; "!NAME" is none
	Ignore []string // names of values that are not compared, and paths with * for such segments
	Pauses bool     // keep the recorded pauses between the events of an event stream
	// Origin is the scheme and the host in the recorded URLs, such as https://api.example.com.
	Origin string
	// Reason says why the mode is Play although the configuration has another one. Optional.
	Reason string
	// Secrets may be shared with other cassettes, so that each replaces what one has found. Optional.
	Secrets *Secrets
	// Variables are secrets by their names. Requests that carry different ones have different callers, and
	// the file has the names. Optional.
	Variables map[string]string
	// Memory may be shared with other cassettes, and limits their size. Optional.
	Memory *Memory
	// Before is the cassette that this one replaces. Optional.
	Before *Cassette
	// Warn receives a problem with the file while the cassette is in use. Optional.
	Warn func(error)
}

// Cassette is a HAR file in use. All methods may be called from any goroutine.
type Cassette struct {
	options    Options
	rules      rules
	unfinished unfinished

	writing sync.Mutex // serialises writes of the file

	mu        sync.Mutex // guards the fields below
	file      version
	damaged   error    // why that version cannot be read; nil if it can
	saved     document // the content of that version
	pending   []*entry // recorded, and not yet in the file
	unsaved   error    // why the last write has failed; nil if it has not
	replacing bool     // the file is being replaced by this cassette
	replaced  map[*entry]bool
	index     *index
	progress  progress
	warned    map[string]bool // see warnOnce
	used      time.Time       // of the last request
	fault     string          // the last problem given to Warn
	written   int             // entries that this cassette has added to the file
	next      time.Time       // when the file may be written again
	later     *time.Timer     // see writeSoon; nil until it is needed
}

// Open reads the file. It need not exist, but it must be a HAR file if it does. The user of a
// Cassette calls Flush at the end.
func Open(o Options) (*Cassette, error) {
	c := &Cassette{options: o, rules: newRules(o), replaced: map[*entry]bool{}, progress: newProgress(), warned: map[string]bool{}}
	if c.options.Warn == nil {
		c.options.Warn = func(error) {}
	}
	if c.options.Before = nil; o.Before != nil && o.Before.File() == o.File {
		c.follow(o.Before)
	}
	if err := c.read(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return c, nil
}

// File returns the path of the file.
func (c *Cassette) File() string { return c.options.File }

// Mode returns the mode.
func (c *Cassette) Mode() Mode { return c.options.Mode }

// Len returns the number of recorded requests.
func (c *Cassette) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.saved.entries) + len(c.pending)
}

// Unplayable returns an error that names the entries that cannot be played; nil if there are none.
func (c *Cassette) Unplayable() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rules.unplayable(c.options.File, c.saved.entries)
}

// Unsaved returns the number of recorded requests that could not be written, and the reason. They
// are lost unless a later Flush succeeds.
func (c *Cassette) Unsaved() (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unsaved == nil {
		return 0, nil
	}
	return len(c.pending), c.unsaved
}

// Rewind gives identical requests their first response again. Those that were just recorded count as
// known from now on. It first waits briefly for the responses that have begun, except for event streams.
func (c *Cassette) Rewind() {
	c.unfinished.await()
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.progress.recent)
	clear(c.progress.answered)
}

// follow takes over from the cassette that has used the same file before a reload. It shares the texts of its
// entries, since two copies may not fit, and in the same mode it continues where that one has stopped.
func (c *Cassette) follow(before *Cassette) {
	before.mu.Lock()
	defer before.mu.Unlock()
	for _, e := range before.saved.entries {
		c.saved.entries = append(c.saved.entries, &entry{text: e.text, digest: e.digest})
	}
	if before.Mode() == c.Mode() {
		c.progress, c.used = before.progress.clone(), before.used
	}
}

// Request is a request to the service.
type Request struct {
	Method string
	Target string // path and query
	Header []Field
	Body   []byte

	// AwaitMemory is called before Find reads a response of about so many bytes, and may fail it. It may be nil.
	AwaitMemory func(bytes int64) error
}

// Response is a recorded response. It is made for one request.
type Response struct {
	Status  int
	Reason  string
	Header  []Field // without those that belong to a connection, except Content-Length
	Body    []byte
	Trailer []Field
	Chunked bool    // the service sent no Content-Length
	Events  []Event // parts of the body, if it is an event stream

	Truncated   bool // the body is incomplete
	Interrupted bool // that is because the client has left; otherwise the service has broken it off
}

// Event is a part of an event stream.
type Event struct {
	Size  int           // in bytes
	Pause time.Duration // time between the event before and this one
}

// known returns all entries in the order of the file. A pending one stands before the entry that its field
// replaces names, which may be pending too, or else at the end. The caller holds mu.
func (c *Cassette) known() []*entry {
	before, waiting := map[digest][]*entry{}, map[*entry]bool{}
	for _, e := range c.pending {
		before[e.replaces], waiting[e] = append(before[e.replaces], e), true
	}
	all := make([]*entry, 0, len(c.saved.entries)+len(c.pending))
	var place func(*entry)
	placeWaiting := func(entries []*entry) {
		for _, e := range entries {
			if waiting[e] {
				delete(waiting, e)
				place(e)
			}
		}
	}
	place = func(e *entry) {
		if placeWaiting(before[e.digest]); !c.replaced[e] {
			all = append(all, e)
		}
	}
	for _, e := range c.saved.entries {
		place(e)
	}
	placeWaiting(c.pending)
	return all
}

// arrange indexes the entries again. The caller holds mu.
func (c *Cassette) arrange() {
	known := c.known()
	c.index = newIndex(known)
	for _, e := range known {
		c.rules.secrets.use(e)
	}
	c.options.Memory.use(c.options.File, c.index.size)
}

// add adds a recorded exchange, unless there is no room for it.
func (c *Cassette) add(e *entry, l *lookup) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.checkRoom(e, l); err != nil {
		return err
	}
	if c.recordedBeforeRewind(e, l) {
		return nil
	}
	if c.options.Mode == Record {
		c.replaceEarlier(e, l)
	}
	c.keepOrder(e)
	c.progress.add(e)
	c.bind(e, l)
	c.rules.secrets.use(e)
	c.used = time.Now()
	at := len(c.pending)
	for at > 0 && c.pending[at-1].started.After(e.started) {
		at--
	}
	c.pending = slices.Insert(c.pending, at, e)
	c.index.insert(e)
	for old := range c.replaced {
		c.index.remove(old)
	}
	c.options.Memory.use(c.options.File, c.index.size)
	c.checkSeries(e, l)
	return nil
}

// keepOrder places e before the equal requests that began later and ended first. A client that leaves early
// does not wait for the recording. The caller holds mu.
func (c *Cassette) keepOrder(e *entry) {
	switch later := only(c.index.series[e.key], func(other *entry) bool { return other.started.After(e.started) }); {
	case len(later) == 0:
	case slices.Contains(c.pending, later[0]) && later[0].replaces != digest{}:
		e.replaces = later[0].replaces
	default:
		e.replaces = later[0].digest
	}
}
