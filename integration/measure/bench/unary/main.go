// Command unary is the counterpart of the C program in the folder backend for cleartext
// HTTP/2: two servers in one process. It responds to gRPC calls with a message of the
// same length, and to other requests with the body that the benchmark expects.
//
// unary body-bytes empty-lines delay-ms
//
// The second argument is ignored, and the third delays only unary calls.
package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

func main() {
	if err := run(os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "unary:", err)
		os.Exit(1)
	}
}

func run(arguments []string, in io.Reader, out io.Writer) error {
	if len(arguments) != 3 {
		return fmt.Errorf("%d arguments, want body-bytes empty-lines delay-ms", len(arguments))
	}
	size, err := strconv.Atoi(arguments[0])
	if err != nil {
		return err
	}
	delay, err := time.ParseDuration(arguments[2] + "ms")
	if err != nil {
		return err
	}
	var counted [2]atomic.Int64
	failed := make(chan error, 3)
	for i, name := range []string{"one", "two"} {
		ln, err := net.Listen("tcp4", "127.0.0.1:0")
		if err != nil {
			return err
		}
		defer ln.Close()
		if _, err := fmt.Fprintf(out, "%s %d\n", name, ln.Addr().(*net.TCPAddr).Port); err != nil {
			return err
		}
		server := newServer(name+strings.Repeat(".", max(0, size-len(name))), delay, &counted[i])
		go func() { failed <- server.Serve(ln) }()
	}
	go func() {
		asked := bufio.NewReader(in)
		for {
			if _, err := asked.ReadByte(); err != nil {
				failed <- nil // the parent process has ended
				return
			}
			fmt.Fprintf(out, "one %d two %d\n", counted[0].Load(), counted[1].Load())
		}
	}()
	return <-failed
}

func newServer(body string, delay time.Duration, counted *atomic.Int64) *http.Server {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	return &http.Server{Protocols: protocols, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		counted.Add(1)
		if !strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			_, _ = io.Copy(io.Discard, r.Body) // nginx takes an earlier response for a fault
			_, _ = io.WriteString(w, body)
			return
		}
		if r.Header.Get("X-Messages") != "" {
			converse(w, r, counted)
			return
		}
		message, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		time.Sleep(delay)
		w.Header().Set("Content-Type", "application/grpc")
		_, _ = w.Write(message)
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	})}
}

// converse returns each message of a call at once, and counts it like a request.
func converse(w http.ResponseWriter, r *http.Request, counted *atomic.Int64) {
	control := http.NewResponseController(w)
	w.Header().Set("Content-Type", "application/grpc")
	if control.EnableFullDuplex() != nil || control.Flush() != nil {
		return
	}
	counted.Add(-1) // the call itself
	piece := make([]byte, 16<<10)
	for {
		n, err := r.Body.Read(piece)
		if n > 0 {
			counted.Add(1)
			if _, err := w.Write(piece[:n]); err != nil || control.Flush() != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}
