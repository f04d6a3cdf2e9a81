package record

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"outrider/scripting"
	"outrider/scripting/internal/call/input"
)

// An Entry is one decision with all its inputs.
type Entry struct {
	ID       string    `json:"id"` // request id
	At       time.Time `json:"at"` // time of the call
	Version  string    `json:"version"`
	Seed     uint64    `json:"seed,omitempty,string"` // of Math.random; 0 if it was not called
	UUIDs    []string  `json:"uuids,omitempty"`       // results of crypto.randomUUID
	Read     Read      `json:"read"`
	Clusters []Health  `json:"clusters,omitempty"` // clusters whose health was read
	Decision Decision  `json:"decision"`
	Effects  []Effect  `json:"effects,omitempty"` // absent if there are none, or a dump does not know them

	ClusterNames []string `json:"cluster_names,omitzero"` // of all clusters, if the script listed them

	UID uint64 `json:"-"` // see scripting.Origin; it has no meaning outside the process
}

// Entry returns the record of a call, without credentials. It leaves n unchanged.
func (m *Masker) Entry(version string, n *scripting.Inputs, d scripting.Decision) Entry {
	var own scripting.Inputs
	copyInputs(&own, n)
	m.inputs(&own)
	d = m.Decision(d)
	e := Entry{
		ID: string(n.ID), UID: n.Origin.UID, At: n.Now, Version: version, Seed: n.Seed, Read: readOf(&own),
		ClusterNames: listed(n, input.ReadClusterNames, n.ClusterNames), Decision: DecisionOf(d), Effects: Effects(d),
	}
	// A UUID may have become a session cookie. So may the bytes that derive from one, in any encoding.
	seedsCredential := n.RandomBytes && slices.ContainsFunc(e.Effects, func(effect Effect) bool { return Hidden(effect.Text) })
	for _, uuid := range n.UUIDs {
		e.UUIDs = append(e.UUIDs, m.field(uuid, seedsCredential))
	}
	for _, c := range own.Clusters {
		e.Clusters = append(e.Clusters, Health{Name: c.Name, Healthy: c.Healthy, Total: c.Total, Missing: !c.Known, Load: (*Load)(c.Load)})
	}
	return e
}

// Health is the health of a cluster during the call.
type Health struct {
	Name    string `json:"name"`
	Healthy int    `json:"healthy"`
	Total   int    `json:"total"`
	Missing bool   `json:"missing,omitempty"` // the cluster did not exist
	Load    *Load  `json:"load,omitempty"`    // nil if it was not read
}

// Load is a recorded [scripting.ClusterLoad].
type Load struct {
	Errors   float64 `json:"errors"`
	Latency  float64 `json:"latency"` // in seconds
	InFlight int     `json:"in_flight"`
}

// Write writes entries as a dump with one JSON object per line.
func Write(to io.Writer, entries iter.Seq[Entry]) error {
	out := bufio.NewWriter(to)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	for e := range entries {
		if err := encoder.Encode(&e); err != nil {
			return err
		}
	}
	return out.Flush()
}

var errNoOutcome = errors.New("it has no outcome")

// Parse returns all entries of a dump; see [Reader].
func Parse(from io.Reader) ([]Entry, error) {
	dump := Reader{From: from}
	entries := slices.Collect(dump.All)
	return entries, dump.Err
}

// A Reader reads a dump of any size, one entry at a time. It ignores keys that it does not know: a newer
// version may have written them.
type Reader struct {
	From io.Reader
	Err  error // why All has ended early, with the line number
}

// All yields the entries.
func (r *Reader) All(yield func(Entry) bool) {
	lines := bufio.NewReader(r.From)
	for number, ended := 1, false; !ended; number++ {
		line, err := readLine(lines)
		if ended = errors.Is(err, io.EOF); err != nil && !ended && !errors.Is(err, errLongLine) {
			r.Err = err
			return
		}
		var e Entry
		if err == nil || ended {
			if line = bytes.TrimSpace(line); len(line) == 0 {
				continue
			}
			err = json.Unmarshal(line, &e)
		}
		if err == nil && e.Decision.Outcome == "" {
			err = errNoOutcome
		}
		if err != nil {
			r.Err = fmt.Errorf("line %d is not a recorded decision: %w; expected a file written by `outrider replay --save`", number, err)
			return
		}
		if !yield(e) {
			return
		}
	}
}

// maxOtherLine limits a line that does not begin as those of Write do, in bytes. Those can be as long as the
// limits of heads and bodies allow.
const maxOtherLine = 4 << 20

var errLongLine = fmt.Errorf("it is longer than %d bytes", maxOtherLine)

// readLine returns the next line. The error is io.EOF for the last one.
func readLine(from *bufio.Reader) (line []byte, err error) {
	for {
		part, err := from.ReadSlice('\n')
		if line = append(line, part...); !errors.Is(err, bufio.ErrBufferFull) {
			return line, err
		}
		if len(line) > maxOtherLine && !bytes.HasPrefix(line, []byte(`{"id":`)) {
			return nil, errLongLine
		}
	}
}
