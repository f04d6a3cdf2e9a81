package proxy

import (
	"fmt"
	"net/http"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/source/folder"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/compress"
)

// folderSource is the source of a file, or of a folder's error or redirect.
type folderSource struct {
	sourceConn
	dir      string
	response *folder.Response // response is nil until open, unless the file has been looked up before.
}

func (s *folderSource) open(x *forwarding) (err error) {
	x.summary.Folder = s.dir
	if s.response == nil {
		err = x.openFile(func() (err error) {
			s.response, err = x.policy.Folder.Respond(x.folderRequest())
			return err
		})
		if err != nil {
			return err
		}
	}
	if reason := s.response.Reason; reason != nil {
		x.summary.Note = reason.Error()
	}
	if s.response.NeedsAttention() {
		x.warnOfFolder(s.response.Reason)
	}
	if err := x.receiveFrom(s, &s.sourceConn); err != nil {
		return x.folderFailed(err)
	}
	x.forgetBody()
	return nil
}

// openFile calls open, and returns the fault if that fails.
func (x *forwarding) openFile(open func() error) error {
	err := open()
	if noDescriptors(err) {
		err = x.retryWithDescriptor(err, open)
	}
	switch {
	case err == nil:
		return nil
	case isClientEnd(err):
		return clientGone(err)
	}
	return x.folderFailed(err)
}

// Receive implements stream.Carrier.
func (s *folderSource) Receive(p []byte) (int, error) { return s.response.Read(p) }

// End implements stream.Carrier.
func (s *folderSource) End() { s.response.Close() }

// describe calls two responses provisional. A deployment may be about to bring the file of a 404, and a cache
// cannot combine a part that has a provisional ETag with later ones.
func (s *folderSource) describe(status int) description {
	d := description{allFields: true, provisional: status == http.StatusNotFound || s.response.HasProvisionalTag()}
	d.whole.Type, d.whole.Size = s.response.Representation()
	return d
}

func (s *folderSource) cachedGzip(server *Server) *compress.Result {
	now := time.Now()
	version, ok := s.response.Version(now)
	if !ok {
		return nil
	}
	return server.gzipCache.Get(version, s.response, now)
}

// sendRest forwards the rest of the file without copying it, as far as the client's connection allows.
func (s *folderSource) sendRest(x *exchange) (bool, error) {
	x.up.conn.ReleaseBuffer()
	n, err := x.conn.WriteFile(s.response.Rest())
	x.summary.Sent += n
	if err != nil {
		return true, clientGone(err)
	}
	s.response.Skip(n)
	if x.respBody.Skip(int(n)); x.respBody.Done() {
		return true, nil
	}
	size := stream.LargeBuffer
	if x.server.budget.IsShort() {
		size = stream.BodyBuffer
	}
	return true, x.bodyReadResult(x.up.conn.Fill(size, nil))
}

func (*folderSource) fault(x *forwarding, err error) *Fault { return x.folderFailed(err) }

func (x *forwarding) folderRequest() *folder.Request {
	x.out = x.appendTarget(x.out[:0])
	target := string(x.out)
	x.out = x.out[:0]
	return &folder.Request{Method: x.Method(), Target: target, ClientTarget: x.clientTarget, Header: x.editedHeader}
}

// folderFailed logs that a file cannot be read, and returns the fault. Its detail goes to the client, so
// it names no directory.
func (x *forwarding) folderFailed(err error) *Fault {
	x.warnOfFolder(err)
	return &Fault{
		Status: http.StatusServiceUnavailable, Type: "proxy_internal_error", Err: err,
		Detail: fmt.Sprintf("cluster %s cannot read the file", x.decision.Cluster.Name()),
	}
}

func (x *forwarding) warnOfFolder(reason error) {
	const message = "a folder cannot serve a file"
	name := x.decision.Cluster.Name()
	x.server.warnings.Warn(message+" "+name, logrus.Fields{"cluster": name, "path": x.ShownPath(), "reason": reason.Error()}, message)
}
