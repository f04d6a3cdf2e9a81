package input

import "strings"

// A Copy is a [LiveRequest] with the head of another one, which it may outlive.
type Copy struct {
	Offline

	texts         [PropertyCount]string
	tls           *TLS
	origin        Origin
	names, values []string // of the headers
}

// CopyOf returns a copy of everything that a script can read of a request without waiting.
func CopyOf(r LiveRequest) Copy {
	c := Copy{tls: r.TLS(), origin: r.Origin(), names: r.HeaderNames()}
	for p := range PropertyCount {
		if texts[p].of != nil {
			c.texts[p] = p.Read(r, nil)
		}
	}
	for _, name := range c.names {
		value, _ := r.Header(name)
		c.values = append(c.values, value)
	}
	return c
}

// Method implements [Request].
func (c *Copy) Method() string { return c.texts[PropMethod] }

// Path implements [Request].
func (c *Copy) Path() string { return c.texts[PropPath] }

// RawQuery implements [Request].
func (c *Copy) RawQuery() string { return c.texts[PropQuery] }

// Host implements [Request].
func (c *Copy) Host() string { return c.texts[PropHost] }

// Scheme implements [Request].
func (c *Copy) Scheme() string { return c.texts[PropScheme] }

// IP implements [Request].
func (c *Copy) IP() string { return c.texts[PropIP] }

// ID implements [Request].
func (c *Copy) ID() string { return c.texts[PropID] }

// Listener implements [Request].
func (c *Copy) Listener() string { return c.texts[PropListener] }

// TLS implements [Request].
func (c *Copy) TLS() *TLS { return c.tls }

// Peer implements [LiveRequest].
func (c *Copy) Peer() string { return c.texts[PropPeer] }

// AppendID implements [LiveRequest].
func (c *Copy) AppendID(to []byte) []byte { return append(to, c.ID()...) }

// Origin implements [LiveRequest].
func (c *Copy) Origin() Origin { return c.origin }

// Header implements [Request].
func (c *Copy) Header(name string) (string, bool) {
	for i, n := range c.names {
		if strings.EqualFold(n, name) {
			return c.values[i], true
		}
	}
	return "", false
}

// HeaderNames implements [Request].
func (c *Copy) HeaderNames() []string { return c.names }
