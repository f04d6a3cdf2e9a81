package admin

import "net/http"

// ScriptText is the response to GET /script: the status of the script and the content of its main
// file. New keys may be added; lists are never null.
type ScriptText struct {
	Script   *ScriptStatus `json:"script"` // null: the built-in rule is active and there is no file
	Name     string        `json:"name"`   // file name
	Text     string        `json:"text"`
	Base     string        `json:"base"`     // identifies this text when an edited version is saved
	Files    []string      `json:"files"`    // all files that belong to this version
	Editable bool          `json:"editable"` // saving is allowed (admin.edit)
}

// Draft is the body of POST /script/validate and POST /script: a new text for the script file.
type Draft struct {
	Text string `json:"text"`
	Base string `json:"base"` // Base of the text that was edited; required for saving
}

// DraftReport is the response to POST /script/validate: the effect that a draft would have. Lists
// are never null.
type DraftReport struct {
	OK       bool         `json:"ok"`      // it would become active
	Version  string       `json:"version"` // version of the draft; empty: it cannot be loaded
	Active   string       `json:"active"`  // version that it was compared with
	Faults   []Diagnostic `json:"faults"`
	Warnings []Diagnostic `json:"warnings"`
	Tests    int          `json:"tests"`    // number of passed tests
	Compared int          `json:"compared"` // recorded requests that were evaluated again
	Moved    int          `json:"moved"`    // of these, requests that would go to another cluster
	Unknown  int          `json:"unknown"`  // of these, requests whose result is uncertain
	Moves    []MoveStatus `json:"moves"`    // most frequent first
	Summary  string       `json:"summary"`  // result of the comparison, as a sentence

	Failing  int             `json:"failing"`  // compared requests that the draft would fail
	Broken   int             `json:"broken"`   // of these, requests that the active version does not fail
	Failures []ScriptFailure `json:"failures"` // why, most frequent first
}

// ScriptFailure describes requests that a version of the script fails for the same reason.
type ScriptFailure struct {
	Reason   string   `json:"reason"`
	Requests int      `json:"requests"`
	Samples  []string `json:"samples"` // up to three different ones
}

// Diagnostic is a message about a position in a script. Line and Column start at 1; 0: no
// position.
type Diagnostic struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Column  int    `json:"column"`
	Message string `json:"message"`
}

func (a *api) script(w http.ResponseWriter, _ *http.Request) {
	text, err := a.sidecar.ScriptText()
	if err != nil {
		newError(http.StatusNotFound, "%v", err).write(w)
		return
	}
	text.Editable = a.edit && text.Script != nil
	text.Files = orEmpty(text.Files)
	writeJSON(w, http.StatusOK, text)
}

func (a *api) validateScript(w http.ResponseWriter, r *http.Request) {
	var draft Draft
	if refused := readJSON(w, r, &draft); refused != nil {
		refused.write(w)
		return
	}
	report, err := a.sidecar.TryScript(draft)
	if err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	report.Faults, report.Warnings, report.Moves = orEmpty(report.Faults), orEmpty(report.Warnings), orEmpty(report.Moves)
	report.Failures = orEmpty(report.Failures)
	writeJSON(w, http.StatusOK, report)
}

func (a *api) saveScript(w http.ResponseWriter, r *http.Request) {
	var draft Draft
	if refused := readJSON(w, r, &draft); refused != nil {
		refused.write(w)
		return
	}
	if !a.edit {
		newError(http.StatusForbidden, "saving the script is not allowed: set admin: { edit: true }, or edit the file").write(w)
		return
	}
	if err := a.sidecar.SaveScript(draft); err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	writeJSON(w, http.StatusOK, rollbackResponse{a.sidecar.StatusFor(readerOf(r)).withEmptyLists().Script})
}
