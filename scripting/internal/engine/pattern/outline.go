package pattern

import "unicode/utf16"

// An Outline is what the checks of a script know about a pattern.
type Outline struct {
	HasLookaround, HasBackreference bool

	Literals []string // the runs of plain characters
}

// OutlineOf returns the zero value for an invalid pattern.
func OutlineOf(source string, hasU bool) Outline {
	p, err := parse(source, Flags{Unicode: hasU})
	if err != nil {
		return Outline{}
	}
	return Outline{HasLookaround: p.hasLookaround, HasBackreference: p.hasBackreference, Literals: appendLiterals(nil, p.root)}
}

func appendLiterals(texts []string, n *node) []string {
	var run []uint16
	end := func() {
		if len(run) > 0 {
			texts, run = append(texts, string(utf16.Decode(run))), nil
		}
	}
	for _, sub := range n.subs {
		if c, ok := sub.set.single(); ok {
			run = appendUnits(run, c)
			continue
		}
		end()
		texts = appendLiterals(texts, sub)
	}
	end()
	return texts
}
