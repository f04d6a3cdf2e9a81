package record

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Moves counts requests whose decision differs between two versions of a script.
type Moves struct {
	Compared int
	Moved    int // requests with another target
	Unknown  int // requests for which the record lacks inputs
	By       map[Move]int
	Samples  map[Move][]string // some different requests, by path if recorded, else by id
	Missing  map[string]int    // inputs that the record lacks, such as "req.path", with their number

	Random   int                // requests whose target chance decides
	Expected map[string]float64 // of these, the number that each target is expected to get
}

// A Move is a change of target.
type Move struct{ From, To string }

// maxSamples limits the samples for each move.
const maxSamples = 3

// AddReplay counts a recorded decision and its replay.
func (m *Moves) AddReplay(e *Entry, replayed Replay) {
	m.Compared++
	if len(replayed.Unknown) > 0 {
		m.Unknown++
		if m.Missing == nil {
			m.Missing = make(map[string]int)
		}
		for _, what := range replayed.Unknown {
			m.Missing[what]++
		}
		return
	}
	if replayed.Shares != nil {
		m.Random++
		if m.Expected == nil {
			m.Expected = make(map[string]float64)
		}
		for target, share := range replayed.Shares {
			m.Expected[target] += share
		}
		return
	}
	m.add(e.Decision, replayed.Decision, e.Label())
}

// Add counts two decisions for the same request. It reports whether their targets
// differ.
func (m *Moves) Add(decided, next Decision, label string) (moved bool) {
	m.Compared++
	return m.add(decided, next, label)
}

func (m *Moves) add(decided, next Decision, label string) (moved bool) {
	move := Move{decided.Target(), next.Target()}
	if move.From == move.To {
		return false
	}
	m.Moved++
	if m.By == nil {
		m.By, m.Samples = make(map[Move]int), make(map[Move][]string)
	}
	m.By[move]++
	if len(m.Samples[move]) < maxSamples && !slices.Contains(m.Samples[move], label) {
		m.Samples[move] = append(m.Samples[move], label)
	}
	return true
}

// Clone returns a deep copy.
func (m *Moves) Clone() Moves {
	c := *m
	c.By, c.Missing, c.Expected = maps.Clone(m.By), maps.Clone(m.Missing), maps.Clone(m.Expected)
	c.Samples = make(map[Move][]string, len(m.Samples))
	for move, samples := range m.Samples {
		c.Samples[move] = slices.Clone(samples)
	}
	return c
}

// Label returns a readable name for the request: method and path if the script read them, else the id.
func (e *Entry) Label() string {
	if e.Read.Path == nil {
		return e.ID
	}
	label := *e.Read.Path
	if e.Read.Method != nil {
		label = *e.Read.Method + " " + label
	}
	return label
}

// Share returns the fraction of requests with another target, from 0 to 1, among those
// that could be compared.
func (m *Moves) Share() float64 {
	known := m.Compared - m.Unknown - m.Random
	if known == 0 {
		return 0
	}
	return float64(m.Moved) / float64(known)
}

// String returns a summary: "of the last 1,000 requests 17 move: 12 two->one, 5
// one->two".
func (m *Moves) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "of the last %s requests %s", thousands(m.Compared), moved(m.Moved))
	separator := ":"
	for _, move := range m.MostFrequent() {
		fmt.Fprintf(&text, "%s %s %s->%s", separator, thousands(m.By[move]), move.From, move.To)
		separator = ","
	}
	if m.Random > 0 {
		fmt.Fprintf(&text, "; %s routed at random: %s", thousands(m.Random), m.Chances())
	}
	if m.Unknown > 0 {
		fmt.Fprintf(&text, "; %s unknown: the record lacks inputs that the script reads", thousands(m.Unknown))
	}
	return text.String()
}

// Chances returns the expected numbers of requests for which chance decides: "900 one, 100 two".
func (m *Moves) Chances() string {
	targets := slices.SortedFunc(maps.Keys(m.Expected), func(a, b string) int {
		return cmp.Or(cmp.Compare(m.Expected[b], m.Expected[a]), cmp.Compare(a, b))
	})
	for i, target := range targets {
		targets[i] = thousands(int(math.Round(m.Expected[target]))) + " " + target
	}
	return strings.Join(targets, ", ")
}

func moved(n int) string {
	switch n {
	case 0:
		return "none moves"
	case 1:
		return "1 moves"
	}
	return thousands(n) + " move"
}

// MostFrequent returns the moves, most frequent first.
func (m *Moves) MostFrequent() []Move {
	moves := make([]Move, 0, len(m.By))
	for move := range m.By {
		moves = append(moves, move)
	}
	slices.SortFunc(moves, func(a, b Move) int {
		if m.By[a] != m.By[b] {
			return m.By[b] - m.By[a]
		}
		return strings.Compare(a.From+a.To, b.From+b.To)
	})
	return moves
}

// thousands formats 1000 as 1,000.
func thousands(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), n%1000)
}
