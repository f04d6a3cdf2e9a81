package app

import (
	"errors"
	"slices"

	"outrider/sidecar/admin"
	"outrider/sidecar/config"
)

// errBrokenScript does not quote the script, because /readyz needs no token.
var errBrokenScript = errors.New("the script fails every request, so this sidecar is not ready until the script is corrected")

// hasBrokenScript reports whether the script fails every request, and decides on those of clients. A sidecar whose
// script sees only the app's own calls can still serve its clients.
func (now *active) hasBrokenScript() bool {
	script := now.route.Versions()
	return script != nil && script.Broken() && scriptSeesClients(now.config)
}

func scriptSeesClients(c *config.Config) bool {
	return slices.ContainsFunc(c.Listeners(), func(l config.Listener) bool {
		isUncalled := l.Service && c.App == "" // other services call only a sidecar that has an app
		return l.Cluster == "" && !l.FromApp && !isUncalled
	})
}

// brokenScriptProblems explains in the status why the sidecar is not ready.
func (now *active) brokenScriptProblems() []admin.ProblemStatus {
	if !now.hasBrokenScript() {
		return nil
	}
	return []admin.ProblemStatus{{
		Kind: admin.ProblemScript, State: "bad", Since: now.route.Versions().Status().Since, Backends: []string{},
		Text: errBrokenScript.Error(), Details: []string{"The script's warnings name the line."},
	}}
}
