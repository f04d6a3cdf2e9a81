package proxy

import "encoding/binary"

// messageCutFilter moves an injected cut of a gRPC response to the start of the message that it would split.
// A client reports a status inside a message as INTERNAL, whichever it is.
type messageCutFilter struct {
	bodyFilter
	x *exchange

	prefix    [5]byte // A message begins with a flag and its length.
	collected int     // So many bytes of the next prefix have arrived.
	left      int64   // So many bytes of the present message are still to come.
	messages  int64   // The messages so far have this size.
}

func (f *messageCutFilter) write(data []byte) error {
	for len(data) > 0 {
		take := f.takePrefix
		if f.left > 0 {
			take = f.takeContent
		}
		n, err := take(data)
		if err != nil {
			return err
		}
		data = data[n:]
	}
	return nil
}

// takePrefix holds a prefix back until it is complete, and cuts the response there unless the whole message may pass.
func (f *messageCutFilter) takePrefix(data []byte) (int, error) {
	n := copy(f.prefix[f.collected:], data)
	if f.collected += n; f.collected < len(f.prefix) {
		return n, nil
	}
	f.collected, f.left = 0, int64(binary.BigEndian.Uint32(f.prefix[1:]))
	if f.messages += int64(len(f.prefix)) + f.left; f.messages > f.x.decision.Inject.Cut {
		return n, f.x.injectCut(f)
	}
	return n, f.bodyFilter.write(f.prefix[:])
}

func (f *messageCutFilter) takeContent(data []byte) (int, error) {
	n := int(min(f.left, int64(len(data))))
	f.left -= int64(n)
	return n, f.bodyFilter.write(data[:n])
}
