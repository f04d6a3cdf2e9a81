package check

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"

	"outrider/sidecar/netaddr"

	"google.golang.org/protobuf/encoding/protowire"
)

// GRPC checks that the backend reports Service as serving, by the gRPC health checking
// protocol (https://github.com/grpc/grpc/blob/master/doc/health-checking.md).
type GRPC struct {
	Service string      // package and name; empty asks for the whole server
	Host    string      // :authority; if empty, the TLS server name, else the address
	TLS     *tls.Config // nil means cleartext
	Dialer  Dialer
}

// Check sends one request.
func (c GRPC) Check(ctx context.Context, addr netaddr.Addr) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return withConnection(ctx, c.Dialer, addr, "", func(conn net.Conn) error {
		if c.TLS != nil {
			encrypted, err := handshake(ctx, conn, c.TLS, addr, "h2")
			if err != nil {
				return err
			}
			conn = encrypted
		}
		response, err := overHTTP2(ctx, conn, c.request(addr))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		return judgeGRPC(response)
	})
}

func (c GRPC) request(addr netaddr.Addr) *http.Request {
	scheme, host := "http", c.Host
	if c.TLS != nil {
		scheme = "https"
		if host == "" {
			host = c.TLS.ServerName
		}
	}
	if host == "" {
		host = addr.Host()
	}
	const service protowire.Number = 1 // field number in HealthCheckRequest
	message := protowire.AppendString(protowire.AppendTag(nil, service, protowire.BytesType), c.Service)
	framed := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	return &http.Request{
		Method: http.MethodPost, URL: &url.URL{Scheme: scheme, Host: addr.Host(), Path: "/grpc.health.v1.Health/Check"}, Host: host,
		Header:        http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "User-Agent": {"outrider-check"}},
		Body:          io.NopCloser(bytes.NewReader(framed)),
		ContentLength: int64(len(framed)),
	}
}

// maxStatus limits the size of a response, which is normally three bytes long.
const maxStatus = 1 << 10

func judgeGRPC(response *http.Response) error {
	if response.StatusCode != http.StatusOK {
		return Failure{Reason: "status " + strconv.Itoa(response.StatusCode)}
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxStatus))
	if err != nil {
		return err
	}
	code := response.Trailer.Get("Grpc-Status")
	if code == "" {
		code = response.Header.Get("Grpc-Status")
	}
	switch code {
	case "0":
	case "":
		return Failure{Reason: "no gRPC response"}
	case "5":
		return Failure{Reason: "service unknown"}
	case "12":
		return Failure{Reason: "no grpc.health.v1"}
	default:
		return Failure{Reason: "grpc-status " + code}
	}
	serving, err := isServing(body)
	if err != nil {
		return Failure{Reason: "no gRPC response", Err: err}
	}
	if !serving {
		return Failure{Reason: "not serving"}
	}
	return nil
}

// isServing decodes a HealthCheckResponse inside one gRPC message.
func isServing(body []byte) (bool, error) {
	const prefix, statusField, serving = 5, 1, 1
	if len(body) < prefix || body[0] != 0 || int(binary.BigEndian.Uint32(body[1:])) != len(body)-prefix {
		return false, errors.New("expected exactly one uncompressed message")
	}
	status := uint64(0)
	for rest := body[prefix:]; len(rest) > 0; {
		number, kind, n := protowire.ConsumeTag(rest)
		if n < 0 {
			return false, protowire.ParseError(n)
		}
		rest = rest[n:]
		if number == statusField && kind == protowire.VarintType {
			status, n = protowire.ConsumeVarint(rest)
		} else {
			n = protowire.ConsumeFieldValue(number, kind, rest)
		}
		if n < 0 {
			return false, protowire.ParseError(n)
		}
		rest = rest[n:]
	}
	return status == serving, nil
}
