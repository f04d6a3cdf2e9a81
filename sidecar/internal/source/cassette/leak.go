package cassette

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"outrider/scripting/support/headroom"
)

// shortestLeak is the length in bytes from which the value of a variable is not in a file by chance, even if it
// is a dummy.
const shortestLeak = 16

// Leaks returns an error for each secret that the file has in place of a placeholder. It parses all entries again,
// which is too slow for the start of a sidecar. The errors quote no request, since its path may be the secret.
func (c *Cassette) Leaks() (all []error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	places := make(map[leak][]int)
	for i, e := range c.saved.entries {
		headroom.Pace(bodyCopies*weightOf(e.text), func() {
			for l := range c.rules.leaksOf(e, c.saved.creator != nil) {
				places[l] = append(places[l], i+1)
			}
		})
	}
	for _, l := range slices.SortedFunc(maps.Keys(places), func(a, b leak) int { return strings.Compare(a.what, b.what) }) {
		message := fmt.Sprintf("%s: %s is readable in %s; delete the file, and record again; if it was shared, replace the secret at its provider",
			c.options.File, l.what, entryNumbers(places[l]))
		if l.name != "" {
			message += fmt.Sprintf(`; if it is no secret, add "!%s" to redact`, l.name)
		}
		all = append(all, errors.New(message))
	}
	return all
}

// leak describes a secret without its value.
type leak struct {
	what string
	name string // of a header, by which Options.Redact exempts it
}

// leaksOf returns the secrets in an entry, as far as it can be read.
func (r *rules) leaksOf(e *entry, inExport bool) map[leak]bool {
	stored, _ := r.load(e) // Unplayable reports these errors
	if stored.Started == "" {
		return nil // the values of a stub are made up
	}
	request, _ := stored.request()
	response, _ := stored.plainResponse()
	request, response = cmp.Or(request, new(Request)), cmp.Or(response, new(Response))
	decoded := request.flat() + "\n" + response.flat()

	found := make(map[leak]bool)
	for _, name := range slices.Concat(r.listedIn(decoded), r.listedIn(string(e.text))) { // the text also has what is not played
		if len(r.variables[name]) >= shortestLeak {
			found[leak{what: "the value of " + name}] = true
		}
	}
	// The recorder has applied the rules below to its own version. In an export they would find only a few of the credentials.
	if !e.isOlder() || inExport && e.version == 0 {
		return found
	}
	names := r.names.WithCompared(varyOf(response))
	if names.HasPathToken(decoded) {
		found[leak{what: "the token in the path of a bot or webhook"}] = true
	}
	for _, f := range request.Header {
		if names.HasKey(f.Name, f.Value) {
			name := printable(r.secrets.variables.HideValues(r.shown(f.Name)))
			found[leak{"the key in the request header " + name, name}] = true
		}
	}
	return found
}

// entryNumbers names some entries of a file, which count from 1.
func entryNumbers(numbers []int) string {
	if len(numbers) == 1 {
		return fmt.Sprintf("entry %d", numbers[0])
	}
	const most = 20
	listed := strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers[:min(len(numbers), most)]), "[]"), " ", ", ")
	if len(numbers) > most {
		listed += fmt.Sprintf(" and %d more", len(numbers)-most)
	}
	return "entries " + listed
}
