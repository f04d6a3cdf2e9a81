package redact

import (
	"cmp"
	"encoding/base64"
	"html"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// Lengths of secrets, in bytes.
const (
	shortest     = 6  // a shorter one is replaced only where it has the name of a credential
	unmistakable = 16 // a shorter one may be part of another word by chance
)

// Vault remembers secret values and the numbers of their placeholders, in memory only. The zero
// value is empty. All methods may be called from any goroutine.
type Vault struct {
	mu        sync.RWMutex    // guards the fields below
	numbers   map[string]int  // by value
	taken     map[int]bool    // the numbers in the files
	held      map[int]bool    // the numbers that a value has or had
	issued    map[int]string  // the numbers that clients get from responses, with the request for each
	carried   map[int]bool    // the numbers that recorded requests have
	seen      map[string]bool // the credentials that are not replaced everywhere
	spellings map[string]spelling
	lengths   map[string][]int // of the spellings, ascending, by their first bytes
	begins    [256]bool        // first bytes of the spellings
	size      int              // of all spellings
	listed    []string         // the spellings that are found inside base64, longest first
}

// spelling is one way to write a secret.
type spelling struct {
	value   string
	inWords bool // it is replaced inside longer words, too
}

// Add makes a value secret wherever it occurs, also in the usual encodings.
func (v *Vault) Add(value string) { v.add(value, true) }

// AddListed is Add for a value that the user has listed. That is also found anywhere inside base64.
func (v *Vault) AddListed(value string) {
	v.Add(value)
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(value) >= shortest {
		all := slices.Concat(v.listed, spellingsOf(value))
		slices.SortFunc(all, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
		v.listed = slices.Compact(all)
	}
}

func (v *Vault) add(value string, inWords bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if known := v.spellings[value]; len(value) < shortest || known.value == value && (known.inWords || !inWords) {
		return
	}
	if v.spellings == nil {
		v.spellings, v.lengths = map[string]spelling{}, map[string][]int{}
	}
	value = strings.Clone(value) // it may be part of a large body
	for _, s := range spellingsOf(value) {
		if _, known := v.spellings[s]; known && s != value {
			continue
		}
		v.spellings[s], v.begins[s[0]], v.size = spelling{value, inWords}, true, v.size+len(s)
		if at, found := slices.BinarySearch(v.lengths[s[:shortest]], len(s)); !found {
			v.lengths[s[:shortest]] = slices.Insert(v.lengths[s[:shortest]], at, len(s))
		}
	}
}

func spellingsOf(value string) []string {
	return []string{
		value, url.QueryEscape(value), html.EscapeString(value),
		strings.ReplaceAll(value, "+", " "), strings.ReplaceAll(value, " ", "+"), // a query that was not escaped
		escapeJSON(value), strings.ReplaceAll(escapeJSON(value), "/", `\/`),
		base64.StdEncoding.EncodeToString([]byte(value)), base64.RawURLEncoding.EncodeToString([]byte(value)),
	}
}

// Size returns about how many bytes the values take.
func (v *Vault) Size() int {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.size
}

// Learn adds those values that are so unusual that they mean the same credential everywhere.
func (v *Vault) Learn(found *Masked) {
	local := slices.Clone(found.local)
	for _, value := range found.Values {
		switch at := slices.Index(local, value); {
		case at >= 0:
			local = slices.Delete(local, at, at+1)
		case isUnusual(value):
			v.add(value, len(value) >= unmistakable)
			continue
		}
		v.see(value)
	}
}

// LearnUnlessID is Learn for a value whose name may also be that of an id.
func (v *Vault) LearnUnlessID(value string) {
	if !mayBeID(value) {
		v.Learn(&Masked{Values: []string{value}})
	}
}

// mayBeID reports whether a value is short, or consists of words.
func mayBeID(value string) bool { return len(value) < unmistakable || words().MatchString(value) }

func (v *Vault) see(value string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.seen[value] {
		put(&v.seen, strings.Clone(value), true)
		v.size += len(value)
	}
}

// put sets a key of a map that may be nil.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// Knows reports whether a value was added, or has occurred as a credential.
func (v *Vault) Knows(value string) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.seen[value] || v.spellings[value].value != ""
}

func isUnusual(value string) bool {
	hasDigit := strings.ContainsFunc(value, unicode.IsDigit)
	isName := !hasDigit && (Names{}).role(value) == credential // such as access_token
	isLong := len(value) >= unmistakable || len(value) >= shortest && hasDigit && strings.ContainsFunc(value, unicode.IsLetter)
	return isLong && !isName && !hasMark(value) && !IsVersion1(value)
}

// Reserve keeps new placeholders from getting these numbers.
func (v *Vault) Reserve(numbers []int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, number := range numbers {
		put(&v.taken, number, true)
	}
}

// Use notes the placeholders that a recorded request carries, and those that clients get from its response.
// Equal requests have the same name.
func (v *Vault) Use(request string, carried, issued []int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, number := range carried {
		put(&v.carried, number, true)
	}
	for _, number := range issued {
		put(&v.issued, number, request)
	}
}

// IsCarried reports whether a recorded request carries one of these placeholders.
func (v *Vault) IsCarried(numbers []int) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.ContainsFunc(numbers, func(number int) bool { return v.carried[number] })
}

// Issuers returns the names of the requests whose responses have issued these numbers.
func (v *Vault) Issuers(numbers []int) (requests []string) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, number := range numbers {
		if request := v.issued[number]; request != "" {
			requests = append(requests, request)
		}
	}
	return requests
}

// IsIssued reports whether a value, or a placeholder in it, comes from a recorded response.
func (v *Vault) IsIssued(value string) bool {
	return len(v.Issued(append(Placeholders(value), v.number(value, 0)))) > 0
}

// Renumber replaces the numbers of values, except for those that a recording uses. It reports whether one
// has changed. With exclusive, no value gets the number of another one, or one that a response issues.
func (v *Vault) Renumber(replacements map[int]int, exclusive bool) (changed bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(replacements, func(from, to int) bool {
		return from == to || v.issued[from] != "" || v.carried[from] || exclusive && (v.issued[to] != "" || v.held[to])
	})
	if len(replacements) == 0 {
		return false
	}
	for value, number := range v.numbers {
		if to := replacements[number]; to != 0 {
			v.numbers[value], v.held[to], changed = to, true, true
		}
	}
	return changed
}

// Issued returns those of the numbers that clients get from responses.
func (v *Vault) Issued(numbers []int) []int {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.DeleteFunc(slices.Clone(numbers), func(number int) bool { return v.issued[number] == "" })
}

// number returns the number of a value. One that has none gets a free one from first on, unless that is 0.
func (v *Vault) number(value string, first int) int {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.numbers[value] == 0 && first != 0 {
		for v.taken[first] || v.held[first] {
			first = first%MaxNumber + 1
		}
		put(&v.numbers, strings.Clone(value), first)
		put(&v.held, first, true)
	}
	return v.numbers[value]
}

func (v *Vault) listedSpellings() []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.listed
}

// replaceAll replaces the secrets in a text. by gets each value, and how it is written there. Inside base64,
// it overwrites the listed spellings.
func (v *Vault) replaceAll(text string, listed []string, by func(value, written string) string) string {
	const encodings = 3 // a URL in a URL in a URL
	all := v.find(text, encodings)
	slices.SortStableFunc(all, func(a, b occurrence) int { return cmp.Or(a.start-b.start, b.end-a.end) })
	edited := splice{text: overwriteInBase64(text, listed)}
	for _, o := range all {
		written := text[o.start:o.end]
		overwritten := written != o.value && written != edited.text[o.start:o.end] && slices.Contains(listed, o.value)
		if o.start >= edited.done && (!overwritten || isWord(text, o.start, o.end)) { // a placeholder would break longer base64
			edited.replace(o.start, o.end, by(o.value, written))
		}
	}
	return edited.String()
}

// occurrence is a secret and its place in a text.
type occurrence struct {
	value      string
	start, end int
}

// find returns the secrets in a text that is percent-encoded up to so many times; they may overlap.
// It decodes the text, because libraries disagree about which characters to encode.
func (v *Vault) find(text string, encodings int) (all []occurrence) {
	for value, start, end := v.next(text, 0); value != ""; value, start, end = v.next(text, end) {
		all = append(all, occurrence{value, start, end})
	}
	if encodings == 0 || v.Size() == 0 {
		return all
	}
	if decoded := decodePercent(text); decoded.text != text {
		for _, o := range v.find(decoded.text, encodings-1) {
			all = append(all, occurrence{o.value, decoded.origin(o.start), decoded.origin(o.end)})
		}
	}
	return all
}

// next returns the first secret in a text from a position on, and its place; "" if there is none.
func (v *Vault) next(text string, from int) (value string, start, end int) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for start = from; len(v.spellings) > 0 && start+shortest <= len(text); start++ {
		if !v.begins[text[start]] {
			continue
		}
		for _, length := range slices.Backward(v.lengths[text[start:start+shortest]]) {
			end = min(start+length, len(text))
			if s, known := v.spellings[text[start:end]]; known && (s.inWords || isWord(text, start, end)) {
				return s.value, start, end
			}
		}
	}
	return "", 0, 0
}

// isWord reports whether a part of a text is not inside a longer word. An escape such as %20 or \n
// does not belong to the word after it.
func isWord(text string, start, end int) bool {
	inWord := func(at int) bool { return 0 <= at && at < len(text) && isAlphanumeric(rune(text[at])) }
	afterEscape := start >= 3 && text[start-3] == '%' || start >= 2 && text[start-2] == '\\'
	return (!inWord(start-1) || afterEscape) && !inWord(end)
}
