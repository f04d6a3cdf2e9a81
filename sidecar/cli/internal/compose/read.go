package compose

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/compose-spec/compose-go/v2/template"
	"go.yaml.in/yaml/v3"
)

// readDocuments returns the documents of a compose file, with anchors and merge keys resolved. It uses
// the parser of Docker Compose, so that both accept the same files.
func readDocuments(file string, text []byte) ([]mapping, error) {
	r := reader{file: file, budget: new(budget(maxProject))}
	return r.documents(text)
}

// maxDepth stops an anchor that contains itself.
const maxDepth = 100

// A reader converts the YAML of one file.
type reader struct {
	file      string
	variables Variables // their values count for the budget, but are not inserted
	budget    *budget
	err       error // the first
}

func (r *reader) documents(text []byte) ([]mapping, error) {
	if r.budget.spend(fileCost + len(text)); r.budget.exceeded() {
		return nil, fmt.Errorf("%s: %s", r.file, tooLarge)
	}
	var documents []mapping
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return documents, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s is not a compose file: %w", r.file, err)
		}
		value := r.value(document.Content[0], 0)
		top, ok := value.(mapping)
		switch {
		case r.err != nil:
			return nil, r.err
		case !ok && value != nil:
			return nil, fmt.Errorf("%s is not a compose file: expected a mapping with the key services", r.file)
		}
		documents = append(documents, top)
	}
}

func (r *reader) fail(n *yaml.Node, problem string) {
	if r.err == nil {
		r.err = fmt.Errorf("%s:%d: %s", r.file, n.Line, problem)
	}
}

func (r *reader) value(n *yaml.Node, depth int) any {
	if r.count(n); depth > maxDepth {
		r.fail(n, "the aliases expand without end; check that no anchor contains itself")
	}
	switch {
	case r.err != nil:
		return nil
	case n.Kind == yaml.AliasNode:
		return r.value(n.Alias, depth+1)
	case n.Kind == yaml.MappingNode:
		return r.mapping(n, depth+1)
	case n.Kind == yaml.SequenceNode:
		list := []any{}
		for _, item := range n.Content {
			list = append(list, r.value(item, depth+1))
		}
		return list
	}
	switch n.ShortTag() {
	case "!!null":
		return nil
	case "!!int", "!!float", "!!bool":
		return literal(n.Value)
	}
	return n.Value
}

// count spends what a node takes with the values of its variables.
func (r *reader) count(n *yaml.Node) {
	if r.budget.spend(nodeCost + len(n.Value)); !r.budget.exceeded() && hasVariable(n.Value) {
		_, _ = template.SubstituteWithOptions(n.Value, r.budget.meter(r.variables.lookup), template.WithoutLogging) // see resolve
	}
	if r.budget.exceeded() {
		r.fail(n, tooLarge)
	}
}

// mapping reads a mapping. Its own keys win over merged ones, and those of an earlier merge over later ones.
func (r *reader) mapping(n *yaml.Node, depth int) mapping {
	own, merged := mapping{}, mapping{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, node := n.Content[i], n.Content[i+1]
		value := r.value(node, depth)
		if key.ShortTag() == "!!merge" {
			for _, item := range items(value) {
				more, ok := item.(mapping)
				if !ok {
					r.fail(key, "<< needs a mapping, or a list of mappings")
				}
				merged = append(merged, more...)
			}
			continue
		}
		if node.Kind == yaml.AliasNode {
			node = node.Alias
		}
		own = own.put(entry{key: textOf(r.value(key, depth)), value: value, tag: node.Tag, at: fmt.Sprintf("%s:%d", r.file, key.Line)})
	}
	for _, e := range merged {
		if !own.has(e.key) {
			own = append(own, e)
		}
	}
	return own
}
