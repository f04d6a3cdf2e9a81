//go:build unix

package process

import (
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// tree is a command with its descendants. Without /proc, it knows only their process group.
type tree struct {
	root int // the pid of the command, and the id of its process group

	mu sync.Mutex // guards belongs
	// belongs is true for the members seen last, which stay members when their parent ends. It is
	// false for processes that are older than the command, such as helpers of an entry point script.
	belongs map[identity]bool
}

// newTree returns the tree of a command that is about to start.
func newTree() *tree {
	t := &tree{belongs: make(map[identity]bool)}
	for _, p := range allProcesses() {
		t.belongs[p.identity] = false
	}
	return t
}

// members returns the processes that have not ended, and false if they cannot be listed.
func (t *tree) members() (found []processInfo, listed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all, self := allProcesses(), os.Getpid()
	others := make(map[int][]processInfo) // by parent
	for _, p := range all {
		belongs, known := t.belongs[p.identity]
		if belongs || p.group == t.root || !known && p.parent == self && (p.pid == t.root || children.hasAdopted(p.pid)) {
			found = append(found, p)
		} else {
			others[p.parent] = append(others[p.parent], p)
		}
	}
	maps.DeleteFunc(t.belongs, func(_ identity, belongs bool) bool { return belongs })
	for i := 0; i < len(found); i++ {
		t.belongs[found[i].identity] = true
		found = append(found, others[found[i].pid]...)
	}
	return slices.DeleteFunc(found, func(p processInfo) bool { return p.zombie }), all != nil
}

// alive reports whether any member has not ended.
func (t *tree) alive() bool {
	found, listed := t.members()
	if !listed {
		return syscall.Kill(-t.root, 0) == nil
	}
	if len(found) == 0 { // one may have forked and ended while the list was read
		found, _ = t.members()
	}
	return len(found) > 0
}

// signal sends a signal once to every member.
func (t *tree) signal(s syscall.Signal) {
	found, _ := t.members() // first: what a member starts to clean up must not get it
	direct := slices.DeleteFunc(slices.Clone(found), func(p processInfo) bool { return s != syscall.SIGKILL && isRelay(p, found) })
	asGroup := len(direct) == len(found)
	if asGroup {
		t.signalGroup(s)
	} else {
		defer t.signalGroup(syscall.SIGCONT)
	}
	for _, p := range direct {
		if !asGroup || p.group != t.root {
			signalAndResume(p.pid, s)
		}
	}
}

// isRelay reports whether a process would send its child a second copy of a signal. These programs
// end with their child, so they need none themselves, unless only they may signal it.
func isRelay(p processInfo, all []processInfo) bool {
	program, _, _ := strings.Cut(p.name, " ") // npm adds its arguments
	return slices.Contains([]string{"npm", "tini", "tini-static", "dumb-init", "su", "runuser", "timeout"}, program) &&
		slices.ContainsFunc(all, func(child processInfo) bool { return child.parent == p.pid && syscall.Kill(child.pid, 0) == nil })
}

// signalUninterrupted sends a signal to the members on which Ctrl-C has no effect.
func (t *tree) signalUninterrupted(s syscall.Signal) {
	found, _ := t.members()
	for _, p := range found {
		if p.group != t.root || hasSignal(p.pid, ignoredSignals, syscall.SIGINT) {
			signalAndResume(p.pid, s)
		}
	}
}

// names returns the names of the members, each once.
func (t *tree) names() (names []string) {
	found, _ := t.members()
	for _, p := range found {
		names = append(names, p.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (t *tree) signalGroup(s syscall.Signal) { signalAndResume(-t.root, s) }

func (t *tree) signalRoot(s os.Signal) {
	if number, ok := s.(syscall.Signal); ok {
		_ = syscall.Kill(t.root, number) // it may have ended
	}
}

// signalAndResume sends a signal, and lets a suspended process handle it.
func signalAndResume(pid int, s syscall.Signal) {
	_ = syscall.Kill(pid, s) // it may have ended
	_ = syscall.Kill(pid, syscall.SIGCONT)
}

// killLimit ends the wait for members that SIGKILL cannot end, such as those of another user.
const killLimit = time.Second

// kill ends all members, including those that start meanwhile.
func (t *tree) kill() {
	for began := time.Now(); ; time.Sleep(pollPause(time.Since(began))) {
		t.signal(syscall.SIGKILL)
		if !t.alive() || time.Since(began) > killLimit {
			return
		}
	}
}

func (t *tree) listeners() []string {
	found, _ := t.members()
	return listenersOf(found)
}
