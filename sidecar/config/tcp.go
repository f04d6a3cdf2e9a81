package config

import (
	"fmt"
	"slices"
)

// listenerProtocol reads http or tcp.
func listenerProtocol(isTCP *bool) value {
	words := choice(new(string), []string{"http", "tcp"}).(scalar[string])
	return scalar[bool]{into: isTCP, kind: words.kind, want: words.want, accepts: words.accepts, form: words.form,
		parse: func(s string) (bool, error) {
			word, err := words.parse(s)
			return word == "tcp", err
		}}
}

// tcpListener checks a listener that forwards connections instead of requests.
func (u *validator) tcpListener(i int, l Listener) {
	path := fmt.Sprintf("listen[%d]", i)
	if !u.r.isWritten(path + ".cluster") {
		u.r.fault(path+".protocol", "a TCP listener has no script to choose a cluster; write cluster: NAME")
	}
	if u.r.isWritten(path + ".forwarded") {
		u.r.fault(path+".forwarded", "a TCP listener adds no header fields; remove this key, and use send_proxy in the cluster to pass on the client's address")
	}
	for _, key := range []string{"compress", "max_body"} {
		if at := join(path, key); u.r.isWritten(at) {
			u.r.fault(at, "a TCP listener does not read requests or responses; remove this key, or protocol: tcp")
		}
	}
	if c := u.c.Cluster(l.Cluster); c != nil && c.PHP != nil {
		u.r.fault(path+".cluster", "cluster %s has php, and any client of a TCP listener could run any file there; remove protocol: tcp", c.Name)
	} else if c != nil && c.Folder != "" {
		u.r.fault(path+".cluster", "cluster %s is a folder, which answers only HTTP; remove protocol: tcp", c.Name)
	}
	if c := u.c.Cluster(l.Cluster); c != nil && c.Cassette.File != "" {
		u.r.fault(path+".cluster", "cluster %s has a cassette, which records only HTTP; remove the cassette, or protocol: tcp", c.Name)
	}
}

// tcpClusters marks the clusters that only TCP listeners use. Such a cluster is checked by default
// only if there is a backend to choose, or peers to tell: a server that sees the checks, as
// through a relay, logs them, and MySQL blocks their host.
func (u *validator) tcpClusters() {
	for i := range u.c.Clusters {
		c := &u.c.Clusters[i]
		isDefault := u.usesBuiltinRule() && (c.Name == u.c.DefaultCluster || c.Name == "app")
		c.OnlyTCP = u.hasListener(c.Name, true) && !u.hasListener(c.Name, false) && !isDefault
		c.Check.IfSeveral = c.OnlyTCP && c.Check.ByDefault && (c.Name != "app" || u.c.Gossip == nil)
	}
}

// hasListener reports whether a listener of TCP, or else one of HTTP, names the cluster.
func (u *validator) hasListener(cluster string, isTCP bool) bool {
	return slices.ContainsFunc(u.c.Listen, func(l Listener) bool { return l.Cluster == cluster && l.TCP == isTCP })
}

// mayLackHTTP reports whether a cluster must not get requests unless the configuration says so.
func (u *validator) mayLackHTTP(cluster string) bool {
	return cluster != "app" && u.hasListener(cluster, true) && !u.hasListener(cluster, false)
}
