// Package appenv computes the environment variables that make an app send its calls through the
// outbound listener, and trust the sidecar's certificates.
package appenv

import (
	"net"
	"path/filepath"
	"slices"
	"strings"

	"outrider/sidecar/config"
)

// Settings are the inputs of the variables.
type Settings struct {
	Proxy  string   // host:port of the outbound listener, as the app reaches it
	HTTP   bool     // also for http:// addresses
	Bundle string   // path of the trusted certificates, as the app sees it; "" = the app keeps its own
	Before []string // the environment that the app would have otherwise, as NAME=value
	Direct []string // further hosts that the app calls without the proxy

	Clusters []config.Cluster // whose backends no_proxy must not hide

	Module     string   // path of NodeModule, as the app sees it; "" = none
	TrustStore string   // path of the trust store for Java, likewise
	Command    []string // of the app, if it is known
}

// RuntimeFiles returns the paths of the module and the trust store that accompany a bundle.
func RuntimeFiles(bundle string) (module, trustStore string) { return bundle + ".cjs", bundle + ".p12" }

// Variables returns the variables to set, as NAME=value.
func Variables(s Settings) []string {
	var all []string
	bothCases := func(name, value string) {
		all = append(all, name+"="+value, strings.ToUpper(name)+"="+value)
	}
	if s.HTTP {
		bothCases("http_proxy", "http://"+s.Proxy)
	}
	bothCases("https_proxy", "http://"+s.Proxy)
	direct := directHosts(s.Before, s.Direct)
	bothCases("no_proxy", strings.Join(forRuby(direct, s.Clusters), ","))
	all = append(all, javaVariables(s, direct)...)
	if s.Module != "" {
		all = append(all, nodeVariable+"="+nodeOptions(Lookup(s.Before, nodeVariable), s.Module))
	}
	if s.Bundle != "" {
		for _, name := range bundleVariables() {
			all = append(all, name+"="+s.Bundle)
		}
	}
	return all
}

func bundleVariables() []string {
	return []string{"SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "AWS_CA_BUNDLE", "GIT_SSL_CAINFO", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", "NODE_EXTRA_CA_CERTS"}
}

// TrustedFiles returns the files of certificates that an environment names in the variables which
// Variables replaces.
func TrustedFiles(environment []string) []string {
	var files []string
	for _, name := range bundleVariables() {
		if path := Lookup(environment, name); path != "" {
			files = append(files, path)
		}
	}
	for _, dir := range filepath.SplitList(Lookup(environment, "SSL_CERT_DIR")) {
		hashed, _ := filepath.Glob(filepath.Join(dir, "*.[0-9]")) // the names that OpenSSL looks for
		files = append(files, hashed...)
	}
	return files
}

// LocalAddress returns the address at which a client on the same host reaches a listener.
func LocalAddress(listen string) string {
	host, port, _ := net.SplitHostPort(listen)
	if config.IsLocal(host) && !config.IsLoopback(host) {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// Lookup returns the value of a variable; the last one counts, as in os/exec.
func Lookup(environment []string, name string) string {
	for _, pair := range slices.Backward(environment) {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}
