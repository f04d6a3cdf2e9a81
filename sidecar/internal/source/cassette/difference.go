package cassette

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"outrider/scripting/support/fieldpath"
	"outrider/sidecar/internal/base/jsondiff"
)

// line returns method, path and query for messages.
func (r *rules) line(q *question) string {
	q = r.shownQuestion(q)
	line := q.method + " " + q.path
	if len(q.query) > 0 {
		line += "?" + join(q.query)
	}
	return printable(line)
}

// shown returns a text for a message. It finds only whole secrets, so it has to come before a text is shortened.
func (r *rules) shown(text string) string { return r.secrets.hidden.HideValues(text) }

// shownQuestion returns a copy of a question for messages.
func (r *rules) shownQuestion(q *question) *question {
	pairs := func(all [][2]string) (shown [][2]string) {
		for _, p := range all {
			shown = append(shown, [2]string{r.shown(p[0]), r.shown(p[1])})
		}
		return shown
	}
	shown := *q
	shown.path, shown.query, shown.headers, shown.body = r.shown(q.path), pairs(q.query), pairs(q.headers), r.shown(q.body)
	if shown.body != q.body {
		shown.isJSON = false // a placeholder may have spoiled it
	}
	return &shown
}

// maxShown limits a value in a message, in bytes.
const maxShown = 200

// printable returns a text without control characters, which could spoil a terminal or a log.
func printable(s string) string {
	s = shorten(s)
	quoted := strconv.Quote(s)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

func shorten(s string) string {
	if len(s) <= maxShown {
		return s
	}
	cut := maxShown
	for cut > 0 && !utf8.RuneStart(s[cut]) {
		cut--
	}
	return s[:cut] + "..."
}

// maxCompared limits the bytes of entries that are parsed to find the closest request.
const maxCompared = 4 << 20

// closest returns the recorded request that is most like one that is unknown; nil if there is none.
// It reorders the entries.
func (r *rules) closest(entries []*entry, asked *question) (closest *question) {
	scores := make(map[*entry]float64, len(entries))
	for _, e := range entries {
		scores[e] = e.summary.similarity(asked)
	}
	slices.SortStableFunc(entries, func(a, b *entry) int { return cmp.Compare(scores[b], scores[a]) })
	best, parsed := -1.0, 0
	for _, e := range entries {
		s, _ := r.load(e) // the request may be readable all the same
		request, err := s.request()
		if err != nil {
			continue
		}
		q := r.question(request, r.names)
		if score := q.similarity(asked); score > best {
			closest, best = q, score
		}
		if parsed += len(e.text); parsed > maxCompared {
			break
		}
	}
	return closest
}

// similarity rates how close two requests are. The path counts most.
func (q *question) similarity(to *question) float64 {
	score := 8 * similarPath(q.path, to.path)
	if q.method == to.method {
		score += 2
	}
	if slices.Equal(q.headers, to.headers) {
		score += 2
	}
	if slices.Equal(q.query, to.query) {
		score++
	}
	if q.body == to.body {
		score += 2
	} else if q.isJSON && to.isJSON {
		score += 1 / float64(1+len(compareJSON([]byte(to.body), []byte(q.body))))
	}
	return score
}

// similarPath returns the share of leading segments that two paths have in common.
func similarPath(a, b string) float64 {
	x, y := strings.Split(a, "/"), strings.Split(b, "/")
	same := 0
	for same < min(len(x), len(y)) && x[same] == y[same] {
		same++
	}
	return float64(same) / float64(max(len(x), len(y)))
}

// difference describes how a request differs from a recorded one.
func (r *rules) difference(q, from *question) string {
	q, from = r.shownQuestion(q), r.shownQuestion(from)
	var all []string
	for _, part := range q.parts {
		switch {
		case part == "method" && q.method != from.method:
			all = append(all, "the method is "+printable(q.method)+", recorded "+printable(from.method))
		case part == "path" && q.path != from.path:
			all = append(all, "the path is "+printable(q.path)+", recorded "+printable(from.path))
		case part == "query":
			all = append(all, comparePairs("query", q.query, from.query)...)
		case part == "body" && q.body != from.body:
			all = append(all, q.bodyDifference(from)...)
		}
	}
	all = append(all, comparePairs("header", q.headers, from.headers)...)
	const most = 3
	if len(all) > most {
		all = append(all[:most], fmt.Sprintf("and %d more differences", len(all)-most))
	}
	return strings.Join(all, "; ")
}

func (q *question) bodyDifference(from *question) []string {
	if q.isJSON && from.isJSON {
		return compareJSON([]byte(q.body), []byte(from.body))
	}
	at := 0
	for at < min(len(q.body), len(from.body)) && q.body[at] == from.body[at] {
		at++
	}
	return []string{fmt.Sprintf("the body differs from byte %d: %s, recorded %s", at, strconv.Quote(excerpt(q.body, at)), strconv.Quote(excerpt(from.body, at)))}
}

func excerpt(s string, at int) string { return s[at:min(len(s), at+40)] }

func comparePairs(what string, now, recorded [][2]string) (all []string) {
	asJSON := func(pairs [][2]string) []byte {
		m := map[string]any{}
		for _, p := range pairs {
			values, _ := m[p[0]].([]any)
			m[p[0]] = append(values, p[1])
		}
		for name, values := range m {
			if values := values.([]any); len(values) == 1 {
				m[name] = values[0]
			}
		}
		text, _ := json.Marshal(m) // it has only strings
		return text
	}
	for _, text := range compareJSON(asJSON(now), asJSON(recorded)) {
		all = append(all, what+": "+text)
	}
	return all
}

// compareJSON describes the differences between two JSON texts, one text for each.
func compareJSON(now, recorded []byte) (all []string) {
	for d := range jsondiff.Differences(now, recorded, nil) {
		is, was := "missing", "not recorded"
		if d.Left != nil {
			is = shorten(string(d.Left))
		}
		if d.Right != nil {
			was = "recorded " + shorten(string(d.Right))
		}
		all = append(all, printable(placeOf(d.Path))+" is "+is+", "+was)
	}
	return all
}

// placeOf names one value, such as lines[0].sku. Its keys are spelled as in the option ignore.
func placeOf(path fieldpath.Path) string {
	var place strings.Builder
	for _, step := range path {
		if step.Kind == fieldpath.Item {
			fmt.Fprintf(&place, "[%d]", step.Index)
		} else {
			place.WriteString("." + step.Key)
		}
	}
	return cmp.Or(strings.TrimPrefix(place.String(), "."), "the value")
}
