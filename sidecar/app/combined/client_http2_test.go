package combined

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
)

// http2Client may send several requests concurrently.
type http2Client struct {
	*wire
	conn   *http.ClientConn
	origin string
}

func newHTTP2Client(w *wire, p protocol) (client, error) {
	transport := &http.Transport{
		Protocols: p.forNetHTTP(), TLSClientConfig: w.tls, DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return w, nil },
	}
	scheme := "http"
	if p.tls {
		scheme = "https"
	}
	conn, err := transport.NewClientConn(context.Background(), scheme, w.RemoteAddr().String())
	if err != nil {
		w.close()
		return nil, err
	}
	return &http2Client{w, conn, scheme + "://" + p.host()}, nil
}

func (c *http2Client) send(x *exchange) bool {
	var uploading sync.WaitGroup
	defer uploading.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	leave := func() {
		if x.dropsConnection() {
			c.close()
		}
		cancel()
	}
	body, upload := io.Pipe()
	defer body.Close()
	uploading.Go(func() {
		err := x.upload.write(upload, c.out.pause)
		if err == nil {
			upload.Close()
		}
		if x.awaitDeparture(ctx.Done()) {
			c.out.pause() // net/http writes the last frame meanwhile
			leave()
		}
		upload.CloseWithError(err)
	})
	x.receiveResponse(c.conn.RoundTrip(c.newRequest(ctx, x, body)))
	leave()
	return !x.dropsConnection()
}

func (c *http2Client) newRequest(ctx context.Context, x *exchange, body io.ReadCloser) *http.Request {
	r, _ := http.NewRequestWithContext(ctx, x.method, c.origin+x.path()+x.query(), http.NoBody)
	r.Host, r.Header = x.spell(r.Host), x.requestHeader()
	if x.upload.chunked {
		r.Body, r.ContentLength = body, -1
	} else if len(x.upload.body) > 0 {
		r.Body, r.ContentLength = body, int64(len(x.upload.body))
	}
	return r
}
