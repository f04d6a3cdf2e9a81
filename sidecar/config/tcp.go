package config

import "fmt"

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
	if c := u.c.Cluster(l.Cluster); c != nil && c.Cassette.File != "" {
		u.r.fault(path+".cluster", "cluster %s has a cassette, which records only HTTP; remove the cassette, or protocol: tcp", c.Name)
	}
}
