package config

import (
	"fmt"
	"slices"
)

// Clusters of the built-in rule. The rule and port 6188 are those of Pingora's example
// multi_lb.
const (
	builtinOne = "one"
	builtinTwo = "two"
)

func (u *validator) defaultCluster() {
	c := u.c
	configured := slices.DeleteFunc(slices.Clone(c.Clusters), func(cl Cluster) bool { return cl.Discovered })
	switch {
	case c.DefaultCluster != "":
		u.knownCluster("default_cluster", c.DefaultCluster)
	case len(configured) == 1 && !u.wouldReturn(configured[0]) && !u.mayLackHTTP(configured[0].Name):
		c.DefaultCluster = configured[0].Name
	case c.Script.File == "" && c.Cluster(builtinTwo) != nil && !c.Cluster(builtinTwo).Discovered:
		c.DefaultCluster = builtinTwo
	case u.servesApp() && !u.wouldReturn(*c.Cluster("app")):
		c.DefaultCluster = "app"
	case c.Script.File == "" && len(configured) > 0 && u.usesBuiltinRule():
		u.missingBuiltinCluster(configured[0].Name)
	}
}

// missingBuiltinCluster reports that the built-in rule leads to a cluster that does not exist.
func (u *validator) missingBuiltinCluster(example string) {
	rule := fmt.Sprintf("the built-in rule sends /one/ to the cluster %q and everything else to %q", builtinOne, builtinTwo)
	if slices.ContainsFunc(u.c.Clusters, u.canReach) {
		u.note("clusters", "%s; requests for a cluster that does not exist get 404: write default_cluster, or a script", rule)
		return
	}
	u.r.warnings = append(u.r.warnings, fmt.Sprintf("no request can reach a cluster, so all get 404: without a script, %s; "+
		"choose the cluster in a script (script.file), or write default_cluster: %s", rule, example))
}

// canReach reports whether a request can reach a cluster. A script, an override and the forward proxy
// can reach each one.
func (u *validator) canReach(to Cluster) bool {
	c := u.c
	return c.Script.File != "" || c.Admin.Overrides || c.Outbound != nil ||
		to.Name == c.DefaultCluster || to.Name == builtinOne || to.Discovered || to.Name == "app" && c.Service != nil ||
		slices.ContainsFunc(c.Listeners(), func(l Listener) bool { return l.Cluster == to.Name })
}

// servesApp reports whether incoming requests are meant for the app although there are other clusters:
// the sidecar runs it, or those clusters are for its own calls.
func (u *validator) servesApp() bool {
	c := u.c
	callsOut := c.Outbound != nil || c.Service != nil || slices.ContainsFunc(c.Listen, func(l Listener) bool { return l.TCP })
	return c.Cluster("app") != nil && (c.Process != nil || callsOut)
}

// wouldReturn reports whether requests that the app sends would return to it by default.
func (u *validator) wouldReturn(to Cluster) bool {
	return to.Name == "app" && slices.ContainsFunc(u.c.Listen, func(l Listener) bool { return l.FromApp })
}

// usesBuiltinRule reports whether a listener has no fixed cluster.
func (u *validator) usesBuiltinRule() bool {
	return slices.ContainsFunc(u.c.Listen, func(l Listener) bool { return l.Cluster == "" })
}
