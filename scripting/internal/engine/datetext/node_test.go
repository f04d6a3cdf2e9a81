//go:build integration

package datetext

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

// Node drops the leading zeros of such a fraction, against the standard.
var longFraction = regexp.MustCompile(`\.0\d{9}`)

// generated returns the samples with small changes, and sequences of the pieces that dates consist of.
func generated(count int) []string {
	pieces := strings.Split("2024|1999|01|05|5|12|13|24|31|32|59|60|0|00|123|0100|-|-|+|:|:|.|/|, | | | |T|t|Z|z|GMT|UTC|pst|AM|pm|Jan|march|Mon|x|(a)|(|)|é", "|")
	random, all := rand.New(rand.NewPCG(1, 2)), samples()
	texts := samples()
	for range count {
		text := ""
		if random.IntN(2) == 0 {
			text = all[random.IntN(len(all))]
		}
		for range 1 + random.IntN(max(2, 8-len(text))) {
			chars := []rune(text)
			at := random.IntN(len(chars) + 1)
			text = string(chars[:at]) + pieces[random.IntN(len(pieces))] + string(chars[min(at+random.IntN(2), len(chars)):])
		}
		if !longFraction.MatchString(text) {
			texts = append(texts, text)
		}
	}
	return texts
}

func TestTextsAreReadAsInNode(t *testing.T) {
	texts := generated(50_000)
	for _, name := range []string{"UTC", "America/New_York", "Europe/Berlin"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		wrong := 0
		for i, want := range parseInNode(t, texts, name) {
			at, ok := Parse(texts[i], zone)
			if name != "UTC" && (at.Year() < 1980 || at.Year() > 2030) { // the two may have different rules for the zone
				continue
			}
			if ok != (want != nil) || ok && at.UnixMilli() != *want {
				t.Errorf("%q in %s is %v (valid: %v), in Node %s", texts[i], name, at.UnixMilli(), ok, must(json.Marshal(want)))
				if wrong++; wrong == 20 {
					return
				}
			}
		}
	}
}

// parseInNode returns milliseconds, and nil for NaN.
func parseInNode(t *testing.T, texts []string, zone string) (times []*int64) {
	t.Helper()
	node := exec.CommandContext(t.Context(), "node", "-p", "JSON.stringify(JSON.parse(fs.readFileSync(0)).map((text) => Date.parse(text)))")
	node.Env, node.Stdin = append(os.Environ(), "TZ="+zone), bytes.NewReader(must(json.Marshal(texts)))
	out, err := node.Output()
	if err != nil || json.Unmarshal(out, &times) != nil || len(times) != len(texts) {
		t.Fatalf("node: %v: %.200s", err, out)
	}
	return times
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
