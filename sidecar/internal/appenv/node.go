package appenv

import (
	_ "embed"
	"strings"
)

// NodeModule is the source of the CommonJS module that makes Node follow the proxy variables.
//
//go:embed node/proxy.cjs
var NodeModule string

const nodeVariable = "NODE_OPTIONS"

// nodeOptions puts the module before the options that were set, so that it also serves the calls of
// modules that those preload.
func nodeOptions(before, module string) string {
	if strings.ContainsAny(module, ` "`) {
		module = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(module) + `"`
	}
	option := "--require=" + module
	if strings.Contains(before+" ", option+" ") {
		return before
	}
	return strings.TrimSpace(option + " " + before)
}
