package cluster

import (
	"context"
	"errors"
	"net"
	"runtime"
	"slices"

	"github.com/miekg/dns"
)

const systemResolvConf = "/etc/resolv.conf"

// SystemSearchList returns the names that the system's resolver tries for a name, in their order.
// Only on Linux does resolv.conf tell them; elsewhere the search is left to the system.
func SystemSearchList(ctx context.Context, name string) []string {
	if runtime.GOOS != "linux" {
		return []string{name}
	}
	return searchList(ctx, systemResolvConf, name)
}

// searchList applies the search domains and ndots of a resolv.conf. The name as written comes last,
// for name services other than DNS. It is the only one if the hosts file has any of the names, since
// search domains do not apply to that file.
func searchList(ctx context.Context, resolvConf, name string) []string {
	conf, err := dns.ClientConfigFromFile(resolvConf)
	if err != nil || dns.IsFqdn(name) {
		return []string{name}
	}
	conf.Search = slices.DeleteFunc(conf.Search, func(domain string) bool { return domain == "." })
	names := append(conf.NameList(name), name)
	if len(conf.Search) == 0 || slices.ContainsFunc(names, func(n string) bool { return inHostsFile(ctx, n) }) {
		return []string{name}
	}
	return names
}

// dockerNameServer is the address at which a container reaches Docker's embedded name server.
const dockerNameServer = "127.0.0.11"

// asksDocker reports whether Docker's name server is the first in a resolv.conf.
func asksDocker(resolvConf string) bool {
	conf, err := dns.ClientConfigFromFile(resolvConf)
	return err == nil && slices.Index(conf.Servers, dockerNameServer) == 0
}

// inHostsFile reports whether a name resolves without a name server.
func inHostsFile(ctx context.Context, name string) bool {
	offline := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.ErrUnsupported
	}}
	_, err := offline.LookupHost(ctx, name)
	return err == nil
}
