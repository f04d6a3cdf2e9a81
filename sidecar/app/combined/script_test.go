package combined

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A scriptPlan says what the script does with a request.
type scriptPlan struct {
	input         string // expression whose value backend and client get in inputHeader
	readsHost     bool   // it misroutes a request whose req.host has a final dot
	bug           bugPosition
	responds      bool
	cluster       string
	selection     string   // expression that selects the cluster; empty: its name
	effects       []string // further keys of the decision
	reacts        bool     // one of them is `on`
	editsResponse bool     // one of them is editResponse
	isFile        bool     // it selects the folder instead
	lacksFile     bool     // see triesFolder
	override      string   // keys of an override for the request, in JSON; empty: none
}

// A bugPosition says where a request meets the bug of a faulty version.
type bugPosition int

const (
	beforeGuard bugPosition = iota + 1
	afterInput
	afterOwnInput // after it has read the body, which other versions may not need
)

// A version is one state of the script. The zero value works.
type version struct {
	bug       string        // statements that fail
	unguarded bool          // it lacks the guard
	obsolete  bool          // it decides differently, and must never do so once it is replaced
	used      bool          // it decides a request before the next version is saved
	underLoad bool          // it is saved while requests are in progress
	timeout   time.Duration // 0: the longest possible
}

// Bugs that show only at run time.
const (
	throws          = "if (req.headers.get('x-absent').includes('a')) return 'spare';"
	returnsNonsense = "return req.path.length;"
	loops           = "while (/[01]$/.test(req.path)) {} " + throws                                               // few requests, since each takes the whole timeout
	stalls          = "console.log('" + stallPrefix + "' + req.headers.get('" + exchangeHeader + "')); " + throws // see logHook
)

const (
	inputHeader  = "X-Input"
	noInput      = "nothing"
	editedHeader = "X-Edited"
	editResponse = "responseEdits: [{ ifStatus: 200, set: { '" + editedHeader + "': '200' } }, { ifStatus: 304, set: { '" + editedHeader + "': '304' } }, " +
		"{ default: { '" + editedHeader + "': '503' } }, { append: { Vary: 'Cookie', 'Cache-Control': 'private' } }]"
	reportInput = "requestHeaders: { ...req.headers, '" + inputHeader + "': input }, responseHeaders: { '" + inputHeader + "': input }"
)

// opening misroutes a request if an earlier run has left a lastIndex behind, or if a search cannot resume from one.
const opening = `const LETTER = /\b\w|\B\w/g; function route(req, ctx) { ` +
	`if (LETTER.exec(req.method).index !== 0 || LETTER.exec(req.method).index !== 1) return 'spare';`

// script returns the code of a version, with a branch for each request.
func (s *scenario) script(v version) string {
	lines := []string{opening, s.prologue}
	for _, r := range s.requests {
		if r.bug == beforeGuard && v.bug != "" {
			lines = append(lines, r.branch(v.bug))
		}
	}
	if !v.unguarded {
		lines = append(lines, s.guard.code)
	}
	if v.obsolete {
		lines = append(lines, "if (req.method) return 'default';")
	}
	for _, r := range s.requests {
		lines = append(lines, r.branch(r.statements(v)))
	}
	bystander := newBystander(&s.setup)
	if s.edits != nil {
		bystander.selection = strconv.Quote(s.renamedCluster())
	}
	return strings.Join(append(lines, bystander.statements(v)), "\n  ") + "\n}\n"
}

func (r *request) branch(statements string) string {
	return fmt.Sprintf("if (req.pathIn(%q)) { %s }", r.path(), statements)
}

func (p *scriptPlan) statements(v version) string {
	bug := ""
	switch {
	case v.bug == "":
	case p.bug == afterInput:
		bug = v.bug
	case p.bug == afterOwnInput:
		bug = "if (req.json?.absent) return 'spare'; " + v.bug
	}
	check := ""
	if p.readsHost {
		check = "if (req.host.endsWith('.')) return 'default'; "
	}
	return check + fmt.Sprintf("const input = (%s) ?? %q; %s return %s;", p.input, noInput, bug, p.decision())
}

func (p *scriptPlan) decision() string {
	if p.responds {
		effects := slices.DeleteFunc(slices.Clone(p.effects), func(e string) bool { return e != editResponse && !strings.HasPrefix(e, "limit:") })
		return fmt.Sprintf("{ respond: { status: %d, body: input }, %s }", http.StatusAccepted, strings.Join(effects, ", "))
	}
	keys := []string{"cluster: " + cmp.Or(p.selection, strconv.Quote(p.cluster)), reportInput}
	switch {
	case p.isFile:
		keys[0] = "cluster: " + strconv.Quote(folderCluster)
	case p.triesFolder():
		return fmt.Sprintf("{ cluster: %q, on: { 404: { %s } } }", folderCluster, strings.Join(keys, ", "))
	}
	return "{ " + strings.Join(append(keys, p.effects...), ", ") + " }"
}
