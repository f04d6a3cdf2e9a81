//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"syscall"
)

// proxy is a program that can be the load balancer, or stand in front of the app in a replica.
type proxy struct {
	name    string
	command []string       // The path of the configuration follows these arguments.
	stop    syscall.Signal // This signal begins a graceful stop.

	// forwarding and running return a configuration. running is nil if the proxy cannot run the app.
	forwarding func(port int, backends ...string) string
	running    func(port int, address string, app []string) string
}

func outrider(name, binary string) proxy {
	const common = "listen: ':%d'\nadmin: { listen: '' }\nstatus: { listen: '' }\nlog: { access: { mode: 'off' } }\n"
	list := func(items []string) []byte {
		text, _ := json.Marshal(items)
		return text
	}
	return proxy{
		name: name, command: []string{binary, "run", "-c"}, stop: syscall.SIGTERM,
		forwarding: func(port int, backends ...string) string {
			return fmt.Sprintf(common+"clusters: { shop: { backends: %s, check: { type: http, path: /healthz } } }\n", port, list(backends))
		},
		running: func(port int, address string, app []string) string {
			return fmt.Sprintf(common+"app: { address: %q, command: %s }\n", port, address, list(app))
		},
	}
}

func nginx() proxy {
	const configuration = `daemon off; pid %[1]d.pid; events { worker_connections 4096; }
http {
  access_log off;
  upstream shop { %[2]s keepalive 32; }
  server { listen %[1]d; location / { proxy_pass http://shop; proxy_http_version 1.1; proxy_set_header Connection ""; } }
}`
	return proxy{
		name: "nginx", command: []string{"nginx", "-p", ".", "-e", "stderr", "-c"}, stop: syscall.SIGQUIT,
		forwarding: func(port int, backends ...string) string {
			return fmt.Sprintf(configuration, port, each("server %s fail_timeout=1s;", backends))
		},
	}
}

func haproxy() proxy {
	const configuration = `global
  maxconn 2000
  hard-stop-after 8s
defaults
  mode http
  timeout connect 2s
  timeout client 30s
  timeout server 30s
  option redispatch 1
  option idle-close-on-response
listen shop
  bind :%d
  balance roundrobin
%s`
	return proxy{
		name: "HAProxy", command: []string{"haproxy", "-db", "-f"}, stop: syscall.SIGUSR1,
		forwarding: func(port int, backends ...string) string {
			return fmt.Sprintf(configuration, port, each("  server %[1]s %[1]s check inter 1s\n", backends))
		},
	}
}

// each formats every backend.
func each(format string, backends []string) (text []byte) {
	for _, b := range backends {
		text = fmt.Appendf(text, format, b)
	}
	return text
}
