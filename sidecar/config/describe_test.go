package config

// describe returns the type of a value in a few words, for the reference. It panics for a type that lacks
// the method below.
func describe(v value) string { return v.(interface{ describe() string }).describe() }

func (acme) describe() string           { return "section" }
func (app) describe() string            { return "host:port, :port, unix:path or section" }
func (backend) describe() string        { return "backend" }
func (headers) describe() string        { return "section of name: value" }
func (clusters) describe() string       { return "section of clusters" }
func (g gossip) describe() string       { return g.section().describe() }
func (listeners) describe() string      { return "address, or list of listeners" }
func (networks) describe() string       { return networksKind }
func (outbound) describe() string       { return "on, off or section" }
func (clientNetworks) describe() string { return networksKind }
func (passive) describe() string        { return "on, off or section" }
func (section) describe() string        { return "section" }
func (s service) describe() string      { return s.section().describe() }
func (calls) describe() string          { return "section of name: address, or list of names" }
func (listenerTLS) describe() string    { return "section" }
func (toggle[T]) describe() string      { return "true, false or section" }
func (tokens) describe() string         { return "section of tokens" }
func (s scalar[T]) describe() string    { return s.kind }
func (l list[T]) describe() string      { return l.kind }
