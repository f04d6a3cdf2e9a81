//go:build unix

package process

import (
	"slices"
	"syscall"
)

// stages sends the stop signal to a tree from the top down, so that a parent can let its children finish. A process
// gets it only if it is left when those above it have ended.
type stages struct {
	tree   *tree
	signal syscall.Signal
	stage  []processInfo // those that have got the signal last, with the relays among them
	done   bool          // all have got it, because they cannot be listed
}

// begin signals the first stage, which is only the command if the scope is First.
func (s *stages) begin(scope Scope) {
	found, listed := s.tree.members() // remembers those that the command's end would leave without a parent
	switch {
	case scope == First:
		signalAndResume(s.tree.root, s.signal)
	case !listed, isShell(s.tree.root): // with the daemons that the shell has started
		s.advance()
	default:
		s.signalFrom(found, func(p processInfo) bool { return p.pid == s.tree.root })
	}
}

// advance signals the next stage, if the last one has ended. A stage begins with those that have no parent left.
func (s *stages) advance() {
	found, listed := s.tree.members()
	isLeft := func(p processInfo) bool {
		return slices.ContainsFunc(found, func(other processInfo) bool { return other.identity == p.identity })
	}
	switch {
	case s.done, slices.ContainsFunc(s.stage, isLeft):
	case !listed:
		s.tree.signalGroup(s.signal)
		s.done = true
	default:
		s.signalFrom(found, func(p processInfo) bool {
			return !slices.ContainsFunc(found, func(parent processInfo) bool { return parent.pid == p.parent })
		})
	}
}

// signalFrom signals the members at the top. A shell passes no signal on, so its children get it too. A relay does,
// so its children get it in its place.
func (s *stages) signalFrom(found []processInfo, isTop func(processInfo) bool) {
	s.stage = slices.DeleteFunc(slices.Clone(found), func(p processInfo) bool { return !isTop(p) })
	var direct []int // parents first, or a shell could go on with its next command
	for i := 0; i < len(s.stage); i++ {
		p := s.stage[i]
		relays := isRelay(p, found)
		if !relays {
			direct = append(direct, p.pid)
		}
		if relays || isShell(p.pid) {
			s.stage = append(s.stage, slices.DeleteFunc(slices.Clone(found), func(child processInfo) bool { return child.parent != p.pid })...)
		}
	}
	for _, pid := range direct {
		signalAndResume(pid, s.signal)
	}
	_ = syscall.Kill(-s.tree.root, syscall.SIGCONT) // a parent may wait for a suspended child
}
