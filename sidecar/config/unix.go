package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"outrider/sidecar/netaddr"
)

// parseSocket returns the path in the address of a Unix domain socket, unix:PATH or unix://PATH.
func parseSocket(s string) (path string, err error) {
	path = strings.TrimPrefix(strings.TrimPrefix(s, netaddr.UnixPrefix), "//")
	switch {
	case path == "" || path == "@":
		return "", fmt.Errorf("%q has no path; write %s/run/app.sock", s, netaddr.UnixPrefix)
	case strings.ContainsRune(path, 0):
		return "", errors.New("the path of a socket cannot contain NUL")
	}
	return path, nil
}

// isSocket reports whether an address is that of a Unix domain socket.
func isSocket(address string) bool {
	_, found := netaddr.CutPrefix(address, netaddr.UnixPrefix)
	return found
}

// backendSockets resolves the paths of the backends' sockets.
func (u *validator) backendSockets() {
	for _, c := range u.c.Clusters {
		for i := range c.Backends {
			if b := &c.Backends[i]; b.Socket != "" {
				b.Socket = u.socketPath(fmt.Sprintf("clusters.%s.backends[%d]", c.Name, i), b.Socket)
			}
		}
	}
}

// listenerSockets resolves the paths of the sockets that listeners open.
func (u *validator) listenerSockets() {
	for i := range u.c.Listen {
		l := &u.c.Listen[i]
		if !isSocket(l.Address) {
			l.Mode = 0
			continue
		}
		path, err := parseSocket(l.Address)
		if err != nil {
			continue // already reported
		}
		l.Address = netaddr.Unix(u.socketPath(u.listenerKey(i), path)).String()
	}
}

// listenerKey returns the key that holds the address of a listener.
func (u *validator) listenerKey(i int) string {
	if key := fmt.Sprintf("listen[%d].address", i); u.r.isWritten(key) {
		return key
	}
	return "listen"
}

// listenerSocket checks the keys whose meaning depends on whether a listener is a Unix socket.
func (u *validator) listenerSocket(key string, l Listener) {
	hasMode := u.r.isWritten(key + ".mode")
	switch {
	case !isSocket(l.Address) && hasMode:
		u.r.fault(key+".mode", "only a Unix socket has a mode, and this listener is %s; remove the mode", l.Address)
	case !isSocket(l.Address):
	case hasMode && strings.HasPrefix(l.Socket(), "@"):
		u.r.fault(key+".mode", "a name in the abstract namespace has no file, so every local process can connect; write a path, or remove the mode")
	case l.ProxyProtocol && !u.c.TrustUnix:
		u.r.fault(key+".proxy_protocol", "clients on Unix sockets are not trusted to send the PROXY header, so every connection would be closed; write trusted_proxies: [unix]")
	}
}

// Socket returns the path of a listener on a Unix socket, and "" for one on a TCP port.
func (l Listener) Socket() string {
	path, _ := netaddr.CutPrefix(l.Address, netaddr.UnixPrefix)
	return path
}

// defaultSocketMode lets the user and the group of the sidecar connect.
const defaultSocketMode fs.FileMode = 0o660

const modePattern = "^0?[0-7]{3}$"

// socketMode reads the mode of a socket's file.
func socketMode(into *fs.FileMode) value {
	const want = `a mode such as "0660"`
	return scalar[fs.FileMode]{into: into, kind: "mode in octal", want: want, accepts: []scalarType{textual, integer},
		form: schema{"type": []string{"string", "integer"}, "pattern": modePattern, "maximum": 777},
		parse: func(s string) (fs.FileMode, error) {
			mode, err := strconv.ParseUint(s, 8, 32)
			if err != nil || len(s) < 3 || len(s) > 4 || mode > uint64(fs.ModePerm) {
				return 0, fmt.Errorf("%q is not a mode; write %s", s, want)
			}
			if mode&0o222 == 0 {
				return 0, fmt.Errorf("with mode %q no client can connect, because that needs write permission; write %s", s, want)
			}
			return fs.FileMode(mode), nil
		}}
}

func formatMode(mode fs.FileMode) string { return fmt.Sprintf("%04o", mode) }

// socketPath returns the path of a Unix domain socket relative to the working directory, and
// reports one that is too long for the operating system.
func (u *validator) socketPath(key, path string) string {
	if !strings.HasPrefix(path, "@") {
		path = filepath.Clean(u.r.locate(key, path, u.found))
	}
	if isPort(path) {
		path = "./" + path // unix:8080 would be a host and its port
	}
	if limit := maxSocketPath(); len(path) > limit {
		u.r.fault(key, "the socket path is %d bytes long, but the operating system allows only %d; use a shorter path, or a symbolic link to its directory: %s", len(path), limit, path)
	}
	return path
}

// maxSocketPath returns the length of sockaddr_un.sun_path without the final NUL.
func maxSocketPath() int {
	if runtime.GOOS == "linux" {
		return 107
	}
	return 103
}
