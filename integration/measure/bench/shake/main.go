// Command shake opens TLS connections as fast as possible, each with its own handshake
// and one request. With messages it sends one message after the other in a gRPC call on each
// connection, and waits for its echo.
//
// shake host:port path seconds connections full|resumed|messages
//
// It prints one line in the format of pace. A request is bad if the response is not
// 200; a resumed one also if the server required a full handshake.
package main

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "shake:", err)
		os.Exit(1)
	}
}

// visitor opens one connection after the other.
type visitor struct {
	address, path string
	config        *tls.Config
	took          []time.Duration
	bad           int
}

func run(arguments []string, out io.Writer) error {
	if len(arguments) != 5 {
		return fmt.Errorf("%d arguments, want host:port path seconds connections full|resumed|messages", len(arguments))
	}
	seconds, err := strconv.Atoi(arguments[2])
	if err != nil {
		return err
	}
	connections, err := strconv.Atoi(arguments[3])
	if err != nil {
		return err
	}
	visitors := make([]*visitor, connections)
	errs := make([]error, connections)
	var tasks sync.WaitGroup
	began := time.Now()
	end := began.Add(time.Duration(seconds) * time.Second)
	for i := range visitors {
		v := &visitor{address: arguments[0], path: arguments[1], config: settings(arguments[4] == "resumed")}
		visitors[i] = v
		visit := v.visitUntil
		if arguments[4] == "messages" {
			visit = v.converseUntil
		}
		tasks.Go(func() { errs[i] = visit(end) })
	}
	tasks.Wait()
	return report(out, visitors, errs, time.Since(began))
}

// settings returns the same TLS configuration for all servers, so that their preferred
// key exchanges do not affect the comparison.
func settings(resumes bool) *tls.Config {
	c := &tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // whose certificate it is does not matter here
		CurvePreferences:   []tls.CurveID{tls.X25519}, MinVersion: tls.VersionTLS13,
	}
	if resumes {
		c.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	}
	return c
}

func (v *visitor) visitUntil(end time.Time) error {
	if v.config.ClientSessionCache != nil {
		if _, err := v.visit(); err != nil { // brings the first session
			return err
		}
	}
	for {
		began := time.Now()
		if !began.Before(end) {
			return nil
		}
		good, err := v.visit()
		if err != nil {
			return err
		}
		v.took = append(v.took, time.Since(began))
		if !good {
			v.bad++
		}
	}
}

// visit makes one connection, from the dial to the response.
func (v *visitor) visit() (good bool, err error) {
	conn, err := tls.Dial("tcp", v.address, v.config)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close() }() // all has been said
	resumed := conn.ConnectionState().DidResume
	if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", v.path, v.address); err != nil {
		return false, err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return false, err
	}
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return false, err
	}
	return response.StatusCode == http.StatusOK && resumed == (v.config.ClientSessionCache != nil), nil
}

// converseUntil sends the messages of one call.
func (v *visitor) converseUntil(end time.Time) error {
	protocols := new(http.Protocols)
	protocols.SetHTTP2(true)
	transport := &http.Transport{TLSClientConfig: v.config, Protocols: protocols, DisableCompression: true}
	defer transport.CloseIdleConnections()
	body, messages := io.Pipe()
	defer func() { _ = messages.Close() }()
	request, err := http.NewRequest(http.MethodPost, "https://"+v.address+v.path, body)
	if err != nil {
		return err
	}
	request.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "X-Messages": {"echo"}}
	message, echo := [128]byte{4: 123}, make([]byte, 128)
	go func() { _, _ = messages.Write(message[:]) }() // nginx sends the head of the response with the first echo
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for began := time.Now(); ; {
		if _, err := io.ReadFull(response.Body, echo); err != nil {
			return err
		}
		v.took = append(v.took, time.Since(began))
		if began = time.Now(); !began.Before(end) {
			return nil
		}
		if _, err := messages.Write(message[:]); err != nil {
			return err
		}
	}
}

func report(out io.Writer, visitors []*visitor, errs []error, took time.Duration) error {
	var all []time.Duration
	bad := 0
	for i, v := range visitors {
		if errs[i] != nil {
			return errs[i]
		}
		all, bad = append(all, v.took...), bad+v.bad
	}
	if len(all) == 0 {
		return fmt.Errorf("no answer in %v", took)
	}
	slices.Sort(all)
	at := func(p float64) int64 { return all[min(len(all)-1, int(p*float64(len(all))))].Microseconds() }
	_, err := fmt.Fprintf(out, "requests %d bad %d took %d p50 %d p99 %d p999 %d\n", len(all), bad, took.Microseconds(), at(0.5), at(0.99), at(0.999))
	return err
}
