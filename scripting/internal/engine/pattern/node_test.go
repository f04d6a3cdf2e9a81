//go:build integration

package pattern

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/dop251/goja"
)

// A trial is a pattern and some texts, in code units because JSON has no lone surrogates in Go.
type trial struct {
	Source, Flags string
	Texts         [][]uint16
}

// searchInNode gives null for an invalid pattern, and otherwise the bounds for each text and starting position.
const searchInNode = `JSON.stringify(JSON.parse(fs.readFileSync(0)).map(({ Source, Flags, Texts }) => {
  let re;
  try { re = new RegExp(Source, Flags + 'dg'); } catch { return null; }
  return Texts.flatMap((units) => [0, 1, 2].map((at) => {
    re.lastIndex = at;
    return re.exec(String.fromCharCode(...units))?.indices.flatMap((pair) => pair ?? [-1, -1]) ?? null;
  }));
}))`

type generator struct{ *rand.Rand }

func (g generator) oneOf(words string) string {
	all := strings.Fields(words)
	return all[g.IntN(len(all))]
}

func (g generator) several(most int, part func() string) (text string) {
	for range g.IntN(most + 1) {
		text += part()
	}
	return text
}

const members = `a b k K s S é É ſ K ß σ ς 😀 𐐀 1 _ \n \r \u2028 \ud83d \ude00 \ud83d\ude00 \u{1f600} \x41 \cJ \0 \. \/
	\d \D \w \W \s \S \p{L} \P{Ll} \p{Lu} \p{Script=Greek} \p{Emoji_Presentation} \p{ID_Start} \p{ASCII}`

func (g generator) character() string {
	if g.IntN(4) > 0 {
		return g.oneOf(members + " . . a b [^] []")
	}
	return g.oneOf("[ [^") + g.several(3, func() string { return g.oneOf(members + ` a-z A-Z \u0080-\uffff \ud800-\udbff \udc00-\udfff \b`) }) + "]"
}

// pattern avoids the differences that the manual lists: no repetition holds a group or something empty.
func (g generator) pattern(depth int) string {
	return g.several(4, func() string {
		switch n := g.IntN(12); {
		case n < 2:
			return g.oneOf(`^ $ ^ $ \b \B |`)
		case n < 4 && depth > 0:
			return g.oneOf("( ( ( (?: (?: (?= (?! (?<= (?<!") + g.pattern(depth-1) + ")"
		case n < 5 && depth == 2:
			return g.oneOf(`(.)\1 (?<x>\w)\k<x> (?:ab|\s)+ (?:.\r?)*?`)
		case n < 8:
			return g.character() + g.oneOf("* + ? *? +? {2} {1,2} {2,} {0}")
		}
		return g.character()
	})
}

// jumble returns a pattern that is often invalid, or valid only by annex B.
func (g generator) jumble() string {
	return g.several(6, func() string {
		return g.oneOf(`a 1 8 0 , - ^ | * ? ( ) [ ] { } {1} {2,1} \ \c \k \1 \8 \07 \400 \x4 \u00 \u{41} \p{L} (?<x> \k<x> (?= (?<= (?: (? \d \b < >`)
	})
}

func (g generator) text() []uint16 {
	characters := []rune("aabbkKsS1_ \n\n\r\r-,{\\c8\x01éÉſKßẞσςΣ😀𐐀𐐨\u2028\u2029\u00a0\U000dd83d")
	characters = append(characters, 0xd83d, 0xde00)
	if g.IntN(2) == 0 {
		characters = characters[:slices.Index(characters, 'é')]
	}
	units := []uint16{}
	for range g.IntN(8) {
		units = appendUnits(units, characters[g.IntN(len(characters))])
	}
	return units
}

func TestGeneratedPatternsMatchAsInNode(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(1, 1))}
	trials := make([]trial, 20_000)
	for i := range trials {
		trials[i] = trial{g.pattern(2), strings.Trim(g.oneOf("- i m m s u u iu mu ims"), "-"), [][]uint16{g.text(), g.text(), g.text(), g.text()}}
		if i%4 == 0 {
			trials[i].Source, trials[i].Flags = g.jumble(), ""
		}
	}
	wrong := 0
	for i, want := range askNode(t, trials) {
		if !agrees(t, trials[i], want) {
			if wrong++; wrong == 20 {
				return
			}
		}
	}
}

func agrees(t *testing.T, c trial, want [][]int) bool {
	t.Helper()
	if strings.Count(c.Source, "(?<x>") > 1 || strings.Contains(c.Source, "()?") { // Node 20 refuses the first; the manual lists the second
		return true
	}
	p, err := compile(c.Source, c.Flags)
	if err != nil || want == nil {
		if (err != nil) != (want == nil) {
			t.Errorf("/%s/%s: got the error %v; valid in Node: %v", c.Source, c.Flags, err, want != nil)
		}
		return (err != nil) == (want == nil)
	}
	for _, matcher := range []*Pattern{p, mustCompile(t, "(?=)(?:"+c.Source+")", c.Flags)} {
		for i, bounds := range want {
			units, at := c.Texts[i/3], i%3
			if isKnownToDiffer(c, units, append(bounds, at)) {
				continue
			}
			if got, err := newSearcher().Find(matcher, goja.StringFromUTF16(units), Start{At: at}); err != nil || !slices.Equal(got, bounds) {
				t.Errorf("/%s/%s in %+q from %d: got %v (%v), in Node %v", matcher.Source, c.Flags, utf16.Decode(units), at, got, err, bounds)
				return false
			}
		}
	}
	return true
}

func isKnownToDiffer(c trial, units []uint16, positions []int) bool {
	if !strings.Contains(c.Flags, "u") {
		return false
	}
	splitsPair := func(at int) bool { // Node does that, against the standard
		return at > 0 && at < len(units) && len(utf16.Decode(units[at-1:at+1])) == 1
	}
	hasOddLetter := slices.Contains(units, 'ſ') || slices.Contains(units, 'K')
	return slices.ContainsFunc(positions, splitsPair) || c.Flags == "iu" && hasOddLetter && strings.Contains(strings.ToLower(c.Source), `\b`)
}

func askNode(t *testing.T, trials []trial) (results [][][]int) {
	t.Helper()
	input, err := json.Marshal(trials)
	if err != nil {
		t.Fatal(err)
	}
	node := exec.CommandContext(t.Context(), "node", "-p", searchInNode)
	node.Stdin = bytes.NewReader(input)
	out, err := node.Output()
	if err != nil || json.Unmarshal(out, &results) != nil || len(results) != len(trials) {
		t.Fatalf("node: %v: %.200s", err, out)
	}
	return results
}
