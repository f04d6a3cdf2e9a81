package stream

import (
	"bytes"
	"encoding/binary"
	"net"
)

// lateTicket is a server's connection that holds the session ticket of TLS 1.3 back until the next write.
//
// crypto/tls sends the ticket during the handshake, and a client that never reads leaves it in its socket.
// The close of that socket is then a reset, which discards what the client's kernel has not sent yet.
type lateTicket struct {
	net.Conn
	held    []byte
	settled bool // no further ticket is held back
	last    int  // size of the last record of the handshake so far
}

// NetConn returns the underlying connection.
func (l *lateTicket) NetConn() net.Conn { return innermost(l.Conn) }

func (l *lateTicket) Write(p []byte) (int, error) {
	if l.settled {
		return l.writeAfterTicket(l.Conn.Write, p)
	}
	end := l.startOfTicket(p)
	if n, err := l.Conn.Write(p[:end]); err != nil || end == len(p) {
		return n, err
	}
	l.held, l.settled = bytes.Clone(p[end:]), true
	return len(p), nil
}

// writeAfterTicket writes the ticket, if it is still held, and p in one call.
func (l *lateTicket) writeAfterTicket(write func([]byte) (int, error), p []byte) (int, error) {
	ticket := l.held
	if ticket == nil {
		return write(p)
	}
	l.held = nil
	n, err := write(append(ticket, p...))
	return max(n-len(ticket), 0), err
}

const (
	recordHeader    = 5
	encryptedRecord = 23 // the type of all encrypted records of TLS 1.3

	// The sizes of a record with a Finished message: its header, the hash, the inner type and the tag.
	finishedSHA256 = recordHeader + 4 + 32 + 1 + 16
	finishedSHA384 = recordHeader + 4 + 48 + 1 + 16
)

// startOfTicket returns where the ticket begins in the next records of a handshake; their length if there is none.
// The records are encrypted, but the server's last message is a Finished message, or else a ticket, which follows
// that and is longer. If the client sends a certificate, the ticket is written separately.
func (l *lateTicket) startOfTicket(records []byte) int {
	for at := 0; at+recordHeader <= len(records); at += l.last {
		followsFinished := l.last == finishedSHA256 || l.last == finishedSHA384
		l.last = recordHeader + int(binary.BigEndian.Uint16(records[at+3:]))
		if followsFinished && at+l.last == len(records) && records[at] == encryptedRecord && l.last > finishedSHA384 {
			return at
		}
	}
	return len(records)
}
