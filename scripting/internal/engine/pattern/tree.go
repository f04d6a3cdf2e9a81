package pattern

import (
	"regexp/syntax"
	"slices"
)

// A size describes the program for a tree, before Go's compiler writes out its counted repetitions.
type size struct{ instructions, branches, groups int }

// Compiling cannot be interrupted, nor can the step for one character, in which each branch may copy all groups.
const (
	maxExpansion   = 1 << 16 // instructions beyond two for each byte of the source
	maxGroupCopies = 1 << 21
	numbersPerStep = 32 // that take about as much time to copy, and as much memory, as an instruction
)

func sizeOf(tree *syntax.Regexp) (s size) {
	for _, sub := range tree.Sub {
		inner := sizeOf(sub)
		s = size{s.instructions + inner.instructions, s.branches + inner.branches, s.groups + inner.groups}
	}
	branches := 0
	switch tree.Op {
	case syntax.OpConcat:
	case syntax.OpLiteral:
		s.instructions += len(tree.Rune)
	case syntax.OpCapture:
		s.instructions += 2
		s.groups++
	case syntax.OpAlternate, syntax.OpStar, syntax.OpPlus, syntax.OpQuest:
		branches = len(tree.Sub)
	case syntax.OpRepeat:
		copies := max(tree.Min, tree.Max, 1)
		s.instructions *= copies
		s.branches *= copies
		branches = max(copies-tree.Min, 1)
	default:
		s.instructions += 1 + len(tree.Rune)/numbersPerStep
	}
	return size{s.instructions + branches, s.branches + branches, s.groups}
}

func (s size) fits(source int) bool {
	return s.instructions <= maxExpansion+2*source && s.branches <= maxGroupCopies/max(s.groups, 1)
}

// steps returns the work for one character at worst.
func (s size) steps() int { return (s.instructions + 2) * (1 + 2*s.groups/numbersPerStep) }

func isAnchored(tree *syntax.Regexp) bool {
	if tree.Op == syntax.OpConcat || tree.Op == syntax.OpCapture {
		return isAnchored(tree.Sub[0])
	}
	return tree.Op == syntax.OpBeginText
}

func looksBack(tree *syntax.Regexp) bool {
	switch tree.Op {
	case syntax.OpBeginText, syntax.OpBeginLine, syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return true
	default:
		return slices.ContainsFunc(tree.Sub, looksBack)
	}
}
