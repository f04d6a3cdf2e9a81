package php

import (
	"slices"
	"strings"
)

// access is the rule of an .htaccess file for the clients of its directory.
type access int

const (
	inherited access = iota // It neither denies all nor grants anything, so the directory above decides.
	denied                  // It denies all, and grants nothing.
	granted                 // It grants something to some clients.
)

// parseAccess reads the access rules of Apache 2.2 and 2.4. It evaluates no condition, so a grant counts wherever it
// stands, and a denial only where it applies to every download.
func parseAccess(text string) access {
	result := inherited
	var narrowing []bool // narrowing has an element for each open section.
	for line := range strings.Lines(strings.NewReplacer("\\\r\n", "", "\\\n", "", `"`, "", "'", "").Replace(strings.ToLower(text))) {
		line = strings.TrimSpace(line)
		words := strings.Fields(strings.TrimSuffix(line, ">"))
		if len(words) == 0 {
			continue
		}
		switch name, arguments := words[0], words[1:]; {
		case strings.HasPrefix(name, "</"):
			narrowing = narrowing[:max(len(narrowing)-1, 0)]
		case strings.HasPrefix(name, "<"):
			narrowing = append(narrowing, narrows(name[1:], arguments))
		case deniesAll(name, arguments):
			if !slices.Contains(narrowing, true) {
				result = denied
			}
		case name == "allow" && !startsWith(arguments, "from", "none"), name == "require" && !startsWith(arguments, "not"):
			return granted
		}
	}
	return result
}

// deniesAll reports whether a directive denies every client that no other one admits.
func deniesAll(name string, arguments []string) bool {
	switch name {
	case "require":
		return startsWith(arguments, "all", "denied")
	case "deny":
		return startsWith(arguments, "from", "all")
	case "order":
		return startsWith(arguments, "allow,deny")
	}
	return false
}

// narrows reports whether a section leaves out some downloads.
func narrows(name string, arguments []string) bool {
	switch name {
	case "ifmodule": // an app that locks itself without mod_rewrite gets its rewrites from fallback
		return startsWith(arguments, "!mod_rewrite.c") || startsWith(arguments, "!rewrite_module")
	case "ifversion", "requireall", "requireany":
		return false
	case "limit":
		return !slices.Contains(arguments, "get")
	case "limitexcept":
		return slices.Contains(arguments, "get")
	case "files", "filesmatch":
		return !slices.Contains([]string{"*", ".*", "^.*$", "~ .*", "~ ^.*$"}, strings.Join(arguments, " "))
	}
	return true
}

func startsWith(words []string, first ...string) bool {
	return len(words) >= len(first) && slices.Equal(words[:len(first)], first)
}
