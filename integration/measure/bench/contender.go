package main

import (
	"bytes"
	"embed"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"text/template"
)

//go:embed configs
var configs embed.FS

// contender describes a proxy to measure: its program, configuration and start.
type contender struct {
	name    string // on the command line and in messages
	title   string // in the table
	program program
	config  string // a template in configs; empty when the arguments say everything
	script  string // what takes its decision, below the module's root; empty: its configuration does
	floor   bool   // carries bytes to backend one and decides nothing
	paired  bool   // runs as the caller and the callee of a call
	earlier string // the name of the contender that is its earlier build; empty: none
	variant
	arguments func(s site) []string
}

// variant contains the additional configuration of an Outrider.
type variant struct {
	Listener string // further keys of its listener, as YAML
	Cluster  string // further keys of each cluster
	Log      string // the section log
	Record   string // how many decisions are kept, with what became of the requests; empty: the usual
	Status   bool   // the listener for probes and metrics is on
	Gossip   string // host:port for gossip; empty: off
	Join     string // host:port of a peer; empty: none
	Connect  bool   // the load goes through the outbound listener
	Pair     *pair  // nil unless the contender is paired
	IsCallee bool
	Edits    bool // the script sets a request header and a response header, also in the other proxies
}

// site contains the values for a contender's configuration template.
type site struct {
	Listen string // host:port to serve on

	ListenStreams string // the same for HTTP/2 in cleartext, if that needs a port of its own
	One, Two      string // host:port of the backends
	Workers       int
	Connections   int          // idle upstream connections that must fit into its pool
	Dir           string       // its own folder
	Config        string       // the file made from its template
	Script        string       // absolute path; empty: no script
	Clients       int          // connections that clients may open
	Unbuffered    bool         // bodies are passed on as they come
	Upgrades      bool         // clients may ask for another protocol
	TLS           *certificate // nil: cleartext
	Streams       bool         // clients speak HTTP/2
	Calls         bool         // backends speak it, in cleartext
	User          string       // whom nginx's workers run as; empty: the user that starts it
	Everyday      bool         // HAProxy checks health as Outrider does, and Outrider has all its usual listeners
	Metrics       string       // host:port for probes and metrics; empty: off
	Folder        string       // served in place of backend one; empty: none
	PHP           string       // the socket of PHP-FPM, which runs index.php in Folder; empty: none
	Gzip          bool         // JSON is compressed, at each proxy's default level
	Outbound      string       // host:port of the outbound listener; empty: off
	variant
}

// contenders returns everything that can be measured, in the order of the table.
func contenders() []contender {
	return []contender{outrider(), scripted(), nginx(), njs(), haproxy(), lua(), caddy(), reverseProxy(), relay()}
}

func outrider() contender {
	return contender{
		name: "outrider", title: "Outrider", config: "outrider.yaml",
		program:   program{name: "outrider", pkg: "outrider/sidecar", version: []string{"version"}},
		arguments: func(s site) []string { return []string{"run", "-c", s.Config} },
	}
}

// scripted returns Outrider with the default script in a file.
func scripted() contender {
	return withScript(outrider(), "outrider+script", "Outrider, default script", "scripts/original/default.js")
}

func nginx() contender {
	return contender{
		name: "nginx", title: "nginx", config: "nginx.conf",
		program:   program{name: "nginx", version: []string{"-v"}},
		arguments: func(s site) []string { return []string{"-p", s.Dir, "-c", s.Config, "-e", "stderr"} },
	}
}

func haproxy() contender {
	return contender{
		name: "haproxy", title: "HAProxy", config: "haproxy.cfg",
		program:   program{name: "haproxy", version: []string{"-v"}},
		arguments: func(s site) []string { return []string{"-db", "-f", s.Config} },
	}
}

// njs returns nginx with the default rule as a script.
func njs() contender {
	return withScript(nginx(), "nginx+njs", "nginx + njs", "integration/measure/bench/configs/nginx.js")
}

// lua returns HAProxy with the default rule as a script.
func lua() contender {
	return withScript(haproxy(), "haproxy+lua", "HAProxy + Lua", "integration/measure/bench/configs/haproxy.lua")
}

func caddy() contender {
	return contender{
		name: "caddy", title: "Caddy", config: "Caddyfile",
		program:   program{name: "caddy", version: []string{"version"}},
		arguments: func(s site) []string { return []string{"run", "--config", s.Config, "--adapter", "caddyfile"} },
	}
}

func reverseProxy() contender {
	return contender{
		name: "reverseproxy", title: "net/http ReverseProxy",
		program: program{name: "reverseproxy", pkg: "outrider/integration/measure/bench/reverseproxy"},
		arguments: func(s site) []string {
			return []string{
				"-listen", s.Listen, "-one", s.One, "-two", s.Two,
				"-connections", strconv.Itoa(s.Connections),
			}
		},
	}
}

func relay() contender {
	return contender{
		name: "relay", title: "C relay", floor: true,
		program:   program{name: "relay", source: "relay/relay.c"},
		arguments: func(s site) []string { return []string{s.Listen, s.One, strconv.Itoa(s.Workers)} },
	}
}

// withScript returns the contender with a script that decides.
func withScript(c contender, name, title, script string) contender {
	c.name, c.title, c.script = name, title, script
	return c
}

// withEarlier returns the contenders with an earlier build, the program in file, after each Outrider.
func withEarlier(all []contender, file string) []contender {
	var with []contender
	for _, c := range all {
		if c.program.name != outrider().program.name {
			with = append(with, c)
			continue
		}
		old := c
		old.name, old.title = c.name+"-before", c.title+", before"
		old.program = program{name: "before", file: file, version: c.program.version}
		c.earlier = old.name
		with = append(with, c, old)
	}
	return with
}

// variants returns Outriders that differ from the first by one feature.
func variants() []contender {
	with := func(name, title string, v variant) contender {
		c := outrider()
		c.name, c.title, c.variant = name, title, v
		return c
	}
	file := func(sample string) string {
		return "{ access: { mode: all, sample: " + sample + ", file: access.log } }"
	}
	return []contender{
		with("outrider", "as it comes", variant{}),
		with("no-forwarding", "without X-Forwarded fields", variant{Listener: "forwarded: off"}),
		with("no-retries", "without retries", variant{Cluster: "retries: 0"}),
		with("no-checks", "without health checks", variant{Cluster: "check: { type: off }, passive: off"}),
		with("no-record", "without the record of the last requests", variant{Record: "0"}),
		with("no-log", "without the access log", variant{Log: "{ access: { mode: off } }"}),
		with("log-1", "access log of 1 % to a file, and metrics", variant{Log: file("1%"), Status: true}),
		with("log-all", "access log of all to a file, and metrics", variant{Log: file("100%"), Status: true}),
		withScript(outrider(), "outrider+script", "with the default script", "scripts/original/default.js"),
	}
}

// configure writes the contender's configuration into the site's folder and notes its place in the site.
func (c contender) configure(s *site) error {
	if err := os.MkdirAll(s.Dir, 0o755); err != nil {
		return fmt.Errorf("make its folder: %w", err)
	}
	if c.config == "" {
		return nil
	}
	t, err := template.ParseFS(configs, "configs/"+c.config)
	if err != nil {
		return fmt.Errorf("read the template of its configuration: %w", err)
	}
	var text bytes.Buffer
	if err := t.Execute(&text, s); err != nil {
		return fmt.Errorf("fill the template of its configuration: %w", err)
	}
	s.Config = filepath.Join(s.Dir, c.config)
	if err := os.WriteFile(s.Config, text.Bytes(), 0o644); err != nil {
		return fmt.Errorf("write its configuration: %w", err)
	}
	return nil
}

// workerUser returns the user for nginx's workers if root starts it. Like every other proxy, they then run as
// the user that started them, and can use the folder. Other users must not configure one.
func workerUser() string {
	if os.Geteuid() != 0 {
		return ""
	}
	if u, err := user.LookupId("0"); err == nil {
		return u.Username
	}
	return "root"
}
