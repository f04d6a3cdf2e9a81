package srcfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"
	"unicode/utf16"
)

// A sourceMap maps positions in generated code to the files that it was generated from.
// It is read from a source map, revision 3 (https://tc39.es/ecma426/).
type sourceMap struct {
	files    []string
	contents []lines // of the files
	segments []segment
}

// A segment gives the origin of the generated code from one position on.
type segment struct {
	line, units             int32 // in the generated code; lines count from 1, UTF-16 units from 0
	file                    int32 // index, or -1 for code without origin
	sourceLine, sourceUnits int32 // in the file, counted the same way
}

func newSourceMap(text []byte) (*sourceMap, error) {
	var encoded struct {
		Version        int      `json:"version"`
		Sources        []string `json:"sources"`
		SourcesContent []string `json:"sourcesContent"`
		Mappings       string   `json:"mappings"`
	}
	if err := json.Unmarshal(text, &encoded); err != nil {
		return nil, err
	}
	if encoded.Version != 3 || len(encoded.Sources) != len(encoded.SourcesContent) {
		return nil, errors.New("it is not a source map of revision 3 that includes the contents of its files")
	}
	segments, err := decodeMappings(encoded.Mappings, int32(len(encoded.Sources)))
	if err != nil {
		return nil, err
	}
	contents := make([]lines, len(encoded.SourcesContent))
	for i, text := range encoded.SourcesContent {
		contents[i] = linesOf(text)
	}
	return &sourceMap{encoded.Sources, contents, segments}, nil
}

var errMappings = errors.New("its mappings are invalid")

// decodeMappings decodes lines separated by semicolons, with segments separated by
// commas. A segment has one, four or five numbers, relative to the previous ones.
func decodeMappings(text string, files int32) (segments []segment, err error) {
	var at segment
	var number int32
	segments = make([]segment, 0, strings.Count(text, ",")+strings.Count(text, ";")+1)
	for line := range strings.SplitSeq(text, ";") {
		number++
		at.units = 0
		for field := range strings.SplitSeq(line, ",") {
			if field == "" {
				continue
			}
			values, ok := decodeVLQ(field)
			if !ok || len(values) != 1 && len(values) != 4 && len(values) != 5 {
				return nil, errMappings
			}
			at.line, at.units = number, at.units+values[0]
			next := segment{line: at.line, units: at.units, file: -1}
			if len(values) > 1 {
				at.file, at.sourceLine, at.sourceUnits = at.file+values[1], at.sourceLine+values[2], at.sourceUnits+values[3]
				next.file, next.sourceLine, next.sourceUnits = at.file, at.sourceLine+1, at.sourceUnits
			}
			if at.file < 0 || at.file >= max(files, 1) || next.file >= files || at.units < 0 || at.sourceLine < 0 || at.sourceUnits < 0 {
				return nil, errMappings
			}
			segments = append(segments, next)
		}
	}
	slices.SortStableFunc(segments, segment.compare)
	return segments, nil
}

func (s segment) compare(other segment) int {
	return cmp.Or(cmp.Compare(s.line, other.line), cmp.Compare(s.units, other.units))
}

const (
	base64Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	maxVLQDigits = 7 // of five bits each: more than 32 bits
)

// decodeVLQ decodes variable-length numbers: each digit has five bits, the lowest
// first, and a sixth bit that is set if more digits follow. The lowest bit of a number
// is its sign.
func decodeVLQ(text string) (values []int32, ok bool) {
	var value int64
	digits := 0
	for i := range len(text) {
		digit := strings.IndexByte(base64Digits, text[i])
		if digit < 0 || digits == maxVLQDigits {
			return nil, false
		}
		value |= int64(digit&31) << (5 * digits)
		digits++
		if digit&32 != 0 {
			continue
		}
		if value>>1 > math.MaxInt32 {
			return nil, false
		}
		if value&1 != 0 {
			value = -value
		}
		values = append(values, int32(value/2))
		value, digits = 0, 0
	}
	return values, digits == 0
}

// position returns the origin of the character in a line of the generated code, counted
// from 1, after the given number of UTF-16 units. It returns the zero position if there
// is none.
func (o *sourceMap) position(line, units int) Position {
	i, exact := slices.BinarySearchFunc(o.segments, segment{line: int32(line), units: int32(units)}, segment.compare)
	if !exact {
		i--
	}
	if i < 0 || int(o.segments[i].line) != line || o.segments[i].file < 0 {
		return Position{}
	}
	from := o.segments[i]
	return Position{o.files[from.file], int(from.sourceLine), charactersIn(o.contents[from.file].line(int(from.sourceLine)), int(from.sourceUnits)) + 1}
}

// line returns the text of a line in one of the files.
func (o *sourceMap) line(at Position) string {
	if i := slices.Index(o.files, at.File); i >= 0 {
		return o.contents[i].line(at.Line)
	}
	return ""
}

// charactersIn returns the number of characters in the first UTF-16 units of a line.
func charactersIn(line string, units int) int {
	characters := 0
	for _, c := range line {
		if units <= 0 {
			break
		}
		units -= utf16.RuneLen(c)
		characters++
	}
	return characters
}

func utf16Length(s string) int {
	n := 0
	for _, c := range s {
		n += utf16.RuneLen(c)
	}
	return n
}
