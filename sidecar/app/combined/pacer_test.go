package combined

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// A pacer separates two packets by a round trip to the sidecar, which has then usually read the
// first one. No result depends on that. It is safe for concurrent use.
type pacer struct {
	mu     sync.Mutex // guards the fields below
	conn   net.Conn
	reader *bufio.Reader
}

// longestPause ends a pause early: a sidecar that is short of memory may wait for the very request
// that pauses.
const longestPause = 100 * time.Millisecond

func (p *pacer) open(address string) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn, err = net.Dial("tcp4", address)
	p.reader = bufio.NewReader(p.conn)
	return err
}

// pause sends a request that the sidecar answers without the script. After close it returns at once.
func (p *pacer) pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn.SetDeadline(time.Now().Add(longestPause))
	io.WriteString(p.conn, "OPTIONS * HTTP/1.1\r\nHost: pacer\r\nMax-Forwards: 0\r\n\r\n")
	http.ReadResponse(p.reader, nil)
	p.reader.Reset(p.conn) // drops late responses
}

func (p *pacer) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	disconnect(p.conn, true)
}
