package config

import (
	"crypto/x509"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"outrider/sidecar/credential"
	"outrider/sidecar/netaddr"
	"outrider/sidecar/proxyproto"
)

// Config is the complete configuration: all defaults are filled in and all references between its
// parts are checked. It does not change after [Load].
type Config struct {
	File           string   // path of the file; "" if there is none
	Name           string   // name of this sidecar
	App            string   // host:port of the app next to this sidecar; "" = none
	Process        *Process // runs the app; nil = something else does
	Listen         []Listener
	Outbound       *Outbound `json:",omitempty"` // nil = no forward proxy
	Service        *Service  `json:",omitempty"` // nil = no service port and no calls by name
	DefaultCluster string    // cluster for requests that the script leaves undecided; "" = none, they get 404
	StateDir       string    // directory that keeps the last working script; "" = none
	Script         Script
	Clusters       []Cluster // in the order of the file, then app, then those from the environment
	Tokens         []Token   // in the order of the file
	Gossip         *Gossip   // nil = no peers and no gossip socket
	TrustedProxies []netip.Prefix
	TrustPeers     bool // also trust the addresses of peers
	TrustUnix      bool // also trust clients on Unix sockets
	AmbiguousPaths AmbiguousPaths
	Via            bool // add a Via header field to requests
	Limits         Limits
	Status         Status
	Admin          Admin
	Log            Log
	Shutdown       Shutdown
	Dev            bool
	Notes          []string // hints for the operator that need no change; one sentence each
	Warnings       []string // like Notes, for what should be changed

	settings []Setting
	appOnAll bool    // see AppOnAllAddresses
	process  Process // as read, before it is known whether there is a command
}

// Cluster returns the cluster called name, or nil.
func (c *Config) Cluster(name string) *Cluster {
	i := slices.IndexFunc(c.Clusters, func(cl Cluster) bool { return cl.Name == name })
	if i < 0 {
		return nil
	}
	return &c.Clusters[i]
}

// ClusterNames returns the names in the order of Clusters.
func (c *Config) ClusterNames() []string {
	names := make([]string, 0, len(c.Clusters))
	for _, cl := range c.Clusters {
		names = append(names, cl.Name)
	}
	return names
}

// Listener is one address that accepts requests.
type Listener struct {
	Name      string      // req.listener in scripts
	Address   string      // for net.Listen, or "unix:" and a path
	Mode      fs.FileMode // of a Unix socket
	Cluster   string      // cluster for all requests, without asking the script; "" = the script decides
	Forwarded Forwarded
	TLS       *ListenerTLS // nil = cleartext
	// ProxyProtocol expects a PROXY protocol header at the start of each connection, and accepts
	// connections only from TrustedProxies.
	ProxyProtocol bool
	// Compress encodes text responses with gzip.
	Compress bool `json:",omitempty"`
	// MaxBody is the size of the largest request body, in bytes; 0 = no limit.
	MaxBody int64 `json:",omitempty"`
	// FromApp marks the listener for the requests that the app next to this sidecar sends.
	FromApp bool
	// TCP forwards whole connections to Cluster, without reading them as HTTP.
	TCP bool
	// Service marks the service port, and Call the listener for a called service. Neither is part of
	// Config.Listen.
	Service, Call bool
}

// Forwarded selects how a listener treats X-Forwarded-For and the related header fields.
type Forwarded string

// Values of Forwarded.
const (
	ForwardedAppend  Forwarded = "append" // append to the fields of a trusted client, else replace them
	ForwardedReplace Forwarded = "replace"
	ForwardedOff     Forwarded = "off"
)

// Script configures the routing script.
type Script struct {
	File    string        // path, relative to the working directory or absolute; "" = the built-in rule
	Timeout time.Duration // for one call
	OnError string        // OnErrorFail or the name of a cluster; never ""
	Tests   []string      // paths of test tables that the script must pass; nil: those next to the script, empty: none

	OnErrorImplied bool // OnError was taken from default_cluster, and does not apply to a script that checks access

	Data      string            // path of the file for ctx.data; "" = none
	Env       []string          // names of the variables for ctx.env
	EnvValues map[string]string // values of those variables in Env and Secrets that are set; nil if there are none

	Secrets []string `json:",omitzero"` // names of further variables for ctx.env, which a sidecar must have
	Guard   *bool    `json:",omitzero"` // whether the script checks access, as the user has declared it; nil if not declared

	Allow    Allow
	Shadow   Shadow
	Rollback Rollback
	MaxMoved float64 // largest share of the recorded requests that a new version may send elsewhere, 0 to 1
	Record   int     // number of decisions to keep
	Body     int64   // bytes of a request body that are kept for the script's decisions

	Stagger time.Duration `json:",omitzero"` // over which sidecars spread the activation of a new version; 0: none
}

// Shadow configures a script that is evaluated for comparison and never routes.
type Shadow struct {
	File   string  // path; "" = none
	Sample float64 // share of the requests, 0 to 1
}

// Allow lifts restrictions on scripts.
type Allow struct {
	Imports      []string // directories, relative to the working directory or absolute
	Backtracking bool     // allow regular expressions that need backtracking
}

// Rollback says when a new version of the script is rolled back automatically.
type Rollback struct {
	ErrorRate float64 // share of failed calls, 0 to 1
	MinErrors int
	Window    time.Duration // minimum time on probation
}

// OnErrorFail is the value of Script.OnError that answers 500. No cluster can have this name.
const OnErrorFail = "fail"

// Cluster is a named group of backends, with the settings for requests to it.
type Cluster struct {
	Name      string
	Backends  []Backend
	Resolve   Resolve
	Balance   Balance
	HashKey   HashKey // for BalanceHash
	Sticky    Sticky
	Check     Check
	Timeouts  Timeouts
	Passive   Passive
	SlowStart time.Duration // time over which the share of a new or recovered backend grows; 0 = at once
	InFlight  int           // maximum number of concurrent requests to one backend; 0 = no limit
	Waiting   int           // maximum number of them whose response has not started; 0 = no limit
	Retries   int           // additional attempts after the first
	RetryOn   []RetryOn     // failures that are retried although the backend may have processed the request
	Host      string        // Host header field sent upstream; "" = the client's
	OnAllDown OnAllDown
	Protocol  Protocol
	Upgrades  Upgrades
	SendProxy SendProxy
	TLS       *TLS // nil = cleartext
	Cassette  Cassette
	Buffer    bool `json:",omitempty"` // collect request bodies, and send them with a length
	Intercept bool `json:",omitempty"` // end the TLS of tunnels to this cluster; never without Config.Outbound
	OnlyTCP   bool `json:"-"`          // TCP listeners use it, and no listener sends it requests by default

	Folder   string `json:",omitempty"` // directory that is served in place of Backends; "" = none
	Fallback string `json:",omitempty"` // file below Folder for pages that do not exist; "" = none

	// Discovered marks the cluster of a service in Service.Calls. It has neither Backends nor TLS: its
	// backends are the replicas that gossip finds, and they speak mutual TLS.
	Discovered bool `json:",omitempty"`
}

// Backend is one server of a cluster.
type Backend struct {
	Host   string // host name in lower case, or IP address without brackets
	Port   uint16 // 0 if SRV records of Host name hosts and ports
	Socket string // path of a Unix domain socket, in place of Host and Port
	Weight int
	Raw    string // as written in the configuration
}

// SRVPrefix marks a backend whose hosts and ports are in SRV records.
const SRVPrefix = netaddr.SRVPrefix

// Address returns host:port, with brackets around an IPv6 address, srv:name or unix:path.
func (b Backend) Address() string {
	switch {
	case b.Socket != "":
		return netaddr.UnixPrefix + b.Socket
	case b.Port == 0:
		return SRVPrefix + b.Host
	}
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}

func (b Backend) scheme() string {
	scheme, _, found := strings.Cut(b.Raw, "://")
	if !found {
		return ""
	}
	return strings.ToLower(scheme)
}

// Resolve configures name resolution for backends.
type Resolve struct {
	Interval time.Duration
	Family   Family
}

// Family selects the address family for a host name.
type Family string

// Address families. FamilyAuto uses IPv4 for a name that has both.
const (
	FamilyAuto Family = "auto"
	FamilyIPv4 Family = "ipv4"
	FamilyIPv6 Family = "ipv6"
)

// Balance selects the load balancing algorithm.
type Balance string

// Load balancing algorithms.
const (
	BalanceRoundRobin    Balance = "round_robin"    // smooth weighted round robin
	BalanceLeastRequests Balance = "least_requests" // the next backend in turn, or another one with fewer requests
	BalanceRandomTwo     Balance = "random_two"     // the one with fewer requests out of two random backends
	BalanceHash          Balance = "hash"           // by HashKey
)

// Sticky names the field or the cookie by which a backend recognises the sessions that it creates;
// at most one of them.
type Sticky struct{ Header, Cookie string }

// HashKey names the part of a request that selects its backend: a header field or a cookie, at
// most one of them. The zero value is the client's address.
type HashKey struct{ Header, Cookie string }

// Check configures the health checks of a cluster's backends.
type Check struct {
	Type     CheckType
	Interval time.Duration
	Timeout  time.Duration
	Rise     int     // consecutive successes before a backend is up
	Fall     int     // consecutive failures before a backend is down
	Jitter   float64 // share of the interval, 0 to 0.5

	Send, Expect string // tcp: bytes to send, and bytes that the response must contain

	Path    string        // http
	Host    string        // http: Host header field; "" = the cluster's Host, else the backend's name
	Headers []Header      // http: additional header fields, in configured order
	Status  []StatusRange // http: status codes of a healthy backend
	Body    string        // http: text that the body must contain; "" = any body

	Service string // grpc: name of the service; "" = the server as a whole

	ByDefault bool `json:"-"` // the configuration has no check for the cluster
	IfSeveral bool `json:"-"` // it applies only while the cluster has several addresses
	Fixed     bool `json:"-"` // the configuration sets Interval, so it does not grow with the number of peers
}

// CheckType selects the kind of health check.
type CheckType string

// Kinds of health checks.
const (
	CheckTCP  CheckType = "tcp"
	CheckGRPC CheckType = "grpc"
	CheckTLS  CheckType = "tls"
	CheckHTTP CheckType = "http"
	CheckOff  CheckType = "off"
)

// Header is one header field of a request.
type Header struct{ Name, Value string }

// StatusRange is a range of HTTP status codes, including both ends.
type StatusRange struct{ Low, High int }

// Contains reports whether the status is in the range.
func (s StatusRange) Contains(status int) bool { return s.Low <= status && status <= s.High }

// String returns the range in the notation of the file.
func (s StatusRange) String() string {
	if s.Low == s.High {
		return strconv.Itoa(s.Low)
	}
	return strconv.Itoa(s.Low) + "-" + strconv.Itoa(s.High)
}

// Timeouts limit the phases of a request to a backend.
type Timeouts struct {
	Connect      time.Duration
	Response     time.Duration // until the response head is complete
	StreamIdle   time.Duration // between two reads of a body or a tunnel
	UpstreamIdle time.Duration // how long an unused connection stays in the pool

	ResponseByDefault   bool // Response is not set in the configuration
	StreamIdleByDefault bool `json:"-"` // likewise
}

// OnAllDown selects what happens when a cluster has no usable backend: one of the values below,
// or a duration such as 10s for which the request waits for one.
type OnAllDown string

// Values of OnAllDown: answer 503, or send the request to a backend that is down.
const (
	OnAllDownFail OnAllDown = "fail"
	OnAllDownTry  OnAllDown = "try"
)

// Hold returns how long a request waits for a usable backend; 0 if it does not.
func (o OnAllDown) Hold() time.Duration {
	d, err := time.ParseDuration(string(o))
	if err != nil {
		return 0 // one of the words
	}
	return d
}

// SendProxy selects the version of the PROXY protocol header that starts each connection to a
// backend.
type SendProxy string

// Values of SendProxy.
const (
	SendProxyOff SendProxy = "off"
	SendProxyV1  SendProxy = "v1"
	SendProxyV2  SendProxy = "v2"
)

// Version returns the corresponding constant of package proxyproto.
func (s SendProxy) Version() proxyproto.Version {
	switch s {
	case SendProxyV1:
		return proxyproto.V1
	case SendProxyV2:
		return proxyproto.V2
	}
	return proxyproto.None
}

// Upgrades selects the protocols that clients and backends may switch to (RFC 9110, 7.8).
type Upgrades string

// Values of Upgrades: all protocols but h2c, for requests without a body, or all upgrades.
const (
	UpgradesSafe Upgrades = "safe"
	UpgradesAny  Upgrades = "any"
)

// TakesGRPC reports whether gRPC calls can be sent to the backends, for which they have to speak HTTP/2.
func (c *Cluster) TakesGRPC() bool {
	onlyHTTP1 := c.SendProxy != SendProxyOff || c.TLS != nil && c.TLS.Legacy
	return c.Protocol != ProtocolH1 && (c.Protocol != ProtocolAuto || !onlyHTTP1)
}

// Protocol selects the HTTP version for connections to backends.
type Protocol string

// Values of Protocol.
const (
	ProtocolAuto Protocol = "auto" // with TLS negotiated by ALPN, else HTTP/2 for gRPC calls and HTTP/1.1 for others
	ProtocolH1   Protocol = "h1"
	ProtocolH2   Protocol = "h2"  // over TLS
	ProtocolH2C  Protocol = "h2c" // in cleartext
)

// TLS configures encrypted connections to a cluster.
type TLS struct {
	ServerName         string         // for SNI and certificate verification; never "" unless InsecureSkipVerify
	CA                 string         // path of a PEM file; "" = the system's root certificates
	Roots              *x509.CertPool // certificates in CA; nil = the system's root certificates
	InsecureSkipVerify bool
	Client             credential.Pair // client certificate; the zero value = none
	MinVersion         TLSVersion
	LegacyCiphers      bool // also offer cipher suites that crypto/tls considers insecure
	Legacy             bool // allow renegotiation; implies LegacyCiphers, and TLS10 unless MinVersion is set
}

// AmbiguousPaths selects what happens to request paths that two parsers could interpret
// differently.
type AmbiguousPaths string

// Values of AmbiguousPaths: forward such a path unchanged, or answer 400.
const (
	AmbiguousPathsPass   AmbiguousPaths = "pass"
	AmbiguousPathsRefuse AmbiguousPaths = "refuse"
)

// Limits protect the sidecar from overload by its clients.
type Limits struct {
	Connections    int           // concurrent client connections
	Backlog        int           // length of a listener's accept queue
	Buffers        int64         // memory for all active requests in bytes; 0 = a quarter of the available memory
	Head           int64         // maximum size of a request head in bytes
	Fields         int           // maximum number of header fields in a request
	ResponseHead   int64         // maximum size of a response head in bytes; at least Head applies
	Streams        int           // maximum number of concurrent requests on one HTTP/2 connection of a client
	ResponseFields int           // maximum number of header fields in a response; at least Fields applies
	HeadTimeout    time.Duration // from the first byte of a request head to its end
	ClientIdle     time.Duration // between two requests
	HalfClose      time.Duration // time for a response to begin after the client has closed its sending side
}

// Status configures the listener for probes and metrics.
type Status struct {
	Listen     string     // "" = off
	DrainToken DrainToken // for GET /drain; "" = none
}

// Admin configures the listener of the admin API.
type Admin struct {
	Listen    string   // "" = off
	TokenFile string   // path; "" = no token
	Hosts     []string // additional accepted Host header fields, in lower case
	Edit      bool     // allow saving the script through the API
	Overrides bool     // allow temporary decisions that precede the script
	Pprof     bool     // serve Go's profiles
}

// Log configures the program log and the access log.
type Log struct {
	Level  string // error, warn, info or debug
	Format LogFormat
	Access AccessLog
}

// AccessLog selects the requests to log and the destination.
type AccessLog struct {
	Mode   AccessMode
	Sample float64 // share of successful requests, 0 to 1, for AccessAll
	File   string  // path; AccessStdout = standard output
}

// AccessStdout is the value of AccessLog.File for standard output.
const AccessStdout = "-"

// AccessMode selects the requests to log.
type AccessMode string

// Values of AccessMode: only failed requests, all requests, or none.
const (
	AccessErrors AccessMode = "errors"
	AccessAll    AccessMode = "all"
	AccessOff    AccessMode = "off"
)

// LogFormat selects the format of log lines.
type LogFormat string

// Log formats. LogAuto is text on a terminal and JSON elsewhere.
const (
	LogAuto LogFormat = "auto"
	LogText LogFormat = "text"
	LogJSON LogFormat = "json"
)

// Shutdown limits the time for a graceful shutdown.
type Shutdown struct {
	Drain time.Duration // `auto` is already resolved: 2s with an app, else 0
	Grace time.Duration // for active requests, after the drain
}
