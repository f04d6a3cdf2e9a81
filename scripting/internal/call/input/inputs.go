package input

import (
	"slices"
	"time"
)

// Inputs are everything that one call has read, and so everything that its decision
// depends on: the same script with the same inputs makes the same decision.
type Inputs struct {
	ID  []byte    // request id, even if the script did not read it
	Now time.Time // start of the call
	// Seed is the seed of Math.random; 0 if it was not called.
	Seed uint64

	UUIDs       []string // results of crypto.randomUUID
	RandomBytes bool     // the call has derived random bytes from one of UUIDs

	Origin Origin // which the script cannot read

	Has      Properties // which of the following properties were read
	Method   string
	Path     string
	RawQuery string
	Host     string
	Scheme   string
	IP       string
	Listener string
	Peer     string // "" if req.peer was null
	TLS      *TLS

	// JSON and Form are the parts of the body that were read, as JSON, see [RecordedBody];
	// empty if the property was undefined. BodyMissing tells that a recorded body lacks what
	// was read.
	JSON, Form  string
	BodyMissing bool
	RawBodySize int // bytes of req.rawBody, whose content is never recorded

	// Secrets are the keys and results of the call's HMACs, which a record hides wherever they appear.
	Secrets []string

	Tokens []ReadToken     // results of req.token
	Asked  []AskedQuestion // with ctx.ask

	Headers  []NamedValue // with names as the script spelled them
	Cookies  []NamedValue
	Clusters []ClusterHealth

	HeaderNames, CookieNames, ClusterNames []string // set if the script listed all names

	// Place is the position of the return statement, file:line:column; only with
	// scripting.Options.TraceReturns.
	Place string
	Trace *Trace // with the same option; else nil
}

// An Origin says which request a call has decided on. It is zero for a hypothetical request.
type Origin struct {
	UID         uint64 // distinguishes requests with the same id
	HealthCheck bool
}

// A Trace holds the details of a call that are too costly to record for each request.
type Trace struct {
	Env      []string    // names of the variables that were read of ctx.env
	Ranges   []string    // results of req.ipIn, such as "true: in 10.0.0.0/8"
	Choices  [][2]string // keys and texts of what the decision has resolved: lists, weights, null under on
	Prefixes []string    // results of req.pathIn, such as "true: in /admin"
}

// Properties is a set of request properties with a single value.
type Properties uint32

// Properties of a request.
const (
	ReadMethod Properties = 1 << iota
	ReadPath
	ReadQuery
	ReadHost
	ReadScheme
	ReadIP
	ReadID
	ReadListener
	ReadHeaderNames
	ReadCookieNames
	ReadTLS
	ReadNow // the time, which is always recorded
	ReadClusterNames
	ReadJSON // the body, whose content is not recorded
	ReadForm
	ReadPeer
	ReadRawBody
)

// A NamedValue is a header or a cookie that was read. It may be absent from the request.
type NamedValue struct {
	Name, Value string
	Present     bool
}

// A Property identifies a property of req.
type Property uint8

// Properties of req. Those before PropTLS are strings; those before PropOrigin are enumerable.
const (
	PropMethod Property = iota
	PropPath
	PropCleanPath
	PropURL
	PropHost
	PropScheme
	PropIP
	PropID
	PropListener
	PropTLS
	PropHeaders
	PropQuery
	PropCookies
	PropOrigin
	PropPeer
	PropJSON
	PropForm
	PropRawBody
	PropertyCount
)

// PropertyNames are the names of the properties in scripts.
//
//nolint:gochecknoglobals // immutable table
var PropertyNames = [...]string{
	PropMethod: "method", PropPath: "path", PropCleanPath: "cleanPath", PropURL: "url", PropHost: "host",
	PropScheme: "scheme", PropIP: "ip", PropID: "id", PropListener: "listener", PropTLS: "tls",
	PropHeaders: "headers", PropQuery: "query", PropCookies: "cookies", PropOrigin: "origin", PropPeer: "peer", PropJSON: "json", PropForm: "form",
	PropRawBody: "rawBody",
}

// Names of the methods of req that test the client's address and the path.
const (
	RangeMethod  = "ipIn"
	PrefixMethod = "pathIn"
)

// PropertyOf returns the property with a name, or PropertyCount if there is none.
func PropertyOf(name string) Property {
	if i := slices.Index(PropertyNames[:], name); i >= 0 {
		return Property(i)
	}
	return PropertyCount
}

// A text is a property that is a string of the request.
type text struct {
	bit      Properties
	of       func(LiveRequest) string
	recorded func(*Inputs) *string // nil if only the read is recorded
}

// texts are those properties. Scripts, their recorded inputs and a [Copy] all get them from here.
//
//nolint:gochecknoglobals // immutable table
var texts = [PropertyCount]text{
	PropMethod:   {ReadMethod, LiveRequest.Method, func(n *Inputs) *string { return &n.Method }},
	PropPath:     {ReadPath, LiveRequest.Path, func(n *Inputs) *string { return &n.Path }},
	PropQuery:    {ReadQuery, LiveRequest.RawQuery, func(n *Inputs) *string { return &n.RawQuery }},
	PropHost:     {ReadHost, LiveRequest.Host, func(n *Inputs) *string { return &n.Host }},
	PropScheme:   {ReadScheme, LiveRequest.Scheme, func(n *Inputs) *string { return &n.Scheme }},
	PropIP:       {ReadIP, LiveRequest.IP, func(n *Inputs) *string { return &n.IP }},
	PropID:       {ReadID, LiveRequest.ID, nil},
	PropListener: {ReadListener, LiveRequest.Listener, func(n *Inputs) *string { return &n.Listener }},
	PropPeer:     {ReadPeer, LiveRequest.Peer, func(n *Inputs) *string { return &n.Peer }},
}

// Read returns a property that is a string of the request, and records it in n unless that is nil. For
// req.query it returns the raw query.
func (p Property) Read(r LiveRequest, n *Inputs) (value string) {
	t := &texts[p]
	value = t.of(r)
	if n == nil || n.Has&t.bit != 0 {
		return value
	}
	if n.Has |= t.bit; t.recorded != nil {
		*t.recorded(n) = value
	}
	return value
}
