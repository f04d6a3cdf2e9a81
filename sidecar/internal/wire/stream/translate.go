package stream

import "io"

// Translator converts between the protocol of a connection's user and that of its peer. The connection's writer
// calls Encode, and its reader calls Decode, perhaps at the same time.
type Translator interface {
	// Encode writes what p becomes.
	Encode(p []byte, to io.Writer) error
	// Decode reads at most once, and leaves its result in p. That may be nothing. It returns the errors of
	// from unwrapped, and never together with bytes.
	Decode(p []byte, from io.Reader) (int, error)
}

// Translate passes the bytes of Write, Fill and FillNow through t from now on. Fill may then append nothing.
// The connection stays in the poller, whereas a wrapped net.Conn would need a goroutine. It cannot be parked.
func (c *Conn) Translate(t Translator) {
	c.translation = &translation{Translator: t, below: c.transport}
}

// translation presents a transport to a Translator.
type translation struct {
	Translator
	below transport

	// If waits is set, the current read may wait, and watches other meanwhile.
	waits bool
	other *Conn
}

func (t *translation) read(p []byte, waits bool, other *Conn) (int, error) {
	t.waits, t.other = waits, other
	return t.Decode(p, t)
}

// Read implements io.Reader.
func (t *translation) Read(p []byte) (int, error) {
	if t.waits {
		return t.below.read(p, t.other)
	}
	return t.below.readNow(p)
}

// Write implements io.Writer.
func (t *translation) Write(p []byte) (int, error) {
	if err := t.below.write(p); err != nil {
		return 0, err
	}
	return len(p), nil
}
