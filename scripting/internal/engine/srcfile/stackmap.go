package srcfile

import (
	"encoding/json"
	"strings"

	"github.com/dop251/goja/ast"
	"github.com/dop251/goja/file"
	"github.com/go-sourcemap/sourcemap"
)

// generatedCode is the file that stack traces name for code without an author, such as the
// helpers of the bundler.
const generatedCode = "generated-code"

// mapStacks makes the engine's stack traces, which scripts read as e.stack, name the author's
// files. The engine looks positions up in a source map with columns that count from 1, so it
// gets one with shifted columns. Every position is mapped, also those of generated code.
//
// The engine takes only a consumer of go-sourcemap, which cannot replace [sourceMap]: it loses the first
// position of a file and those after the last segment, gives generated code an author, and panics on an
// invalid file index.
func (f *File) mapStacks(tree *ast.Program) error {
	if f.sourceMap == nil {
		return nil
	}
	var mappings strings.Builder
	last := segment{line: 1}
	for _, next := range append([]segment{{line: 1, file: -1}}, f.sourceMap.segments...) {
		if next.file < 0 {
			next.file, next.sourceLine, next.sourceUnits = int32(len(f.sourceMap.files)), 1, 0
		}
		next.units++
		next.sourceUnits++
		if next.line > last.line {
			mappings.WriteString(strings.Repeat(";", int(next.line-last.line)))
			last.units = 0
		} else if mappings.Len() > 0 {
			mappings.WriteByte(',')
		}
		for _, delta := range []int32{next.units - last.units, next.file - last.file, next.sourceLine - max(last.sourceLine, 1), next.sourceUnits - last.sourceUnits} {
			encodeVLQ(&mappings, int(delta))
		}
		last = next
	}
	text, err := json.Marshal(map[string]any{
		"version": 3, "sources": append(append([]string{}, f.sourceMap.files...), generatedCode), "names": []string{}, "mappings": mappings.String(),
	})
	if err != nil {
		return err
	}
	consumer, err := sourcemap.Parse("", text)
	if err != nil {
		return err
	}
	tree.File.SetSourceMap(consumer)
	return nil
}

// encodeVLQ is the reverse of decodeVLQ.
func encodeVLQ(b *strings.Builder, value int) {
	rest := value << 1
	if value < 0 {
		rest = -value<<1 | 1
	}
	for {
		digit := rest & 31
		if rest >>= 5; rest > 0 {
			digit |= 32
		}
		b.WriteByte(base64Digits[digit])
		if rest == 0 {
			return
		}
	}
}

// mapped converts a position of a stack frame, which the engine has looked up in the source map
// if there is one.
func (f *File) mapped(at file.Position) Position {
	if f.sourceMap == nil {
		return f.position(at)
	}
	for i, name := range f.sourceMap.files {
		if resolved := file.ResolveSourcemapURL(f.Name, name); name == at.Filename || resolved != nil && resolved.String() == at.Filename {
			return Position{name, at.Line, charactersIn(f.sourceMap.contents[i].line(at.Line), at.Column-1) + 1}
		}
	}
	return Position{}
}
