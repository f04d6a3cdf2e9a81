package proxy_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"outrider/sidecar/stream"
)

var transport = flag.String("transport", "", "what carries the connections: poller, net, or tls for clients that speak TLS; default: each in turn")

// TestMain runs every test with each transport: the behaviour on the wire must not depend
// on it.
func TestMain(m *testing.M) {
	flag.Parse()
	transports := append(slices.Clone(cleartextTransports), "tls")
	switch {
	case *transport != "":
		transports = []string{*transport}
	case flag.Lookup("test.fuzz").Value.String() != "": // the fuzz tests choose their transports themselves
		transports = transports[:1]
	}
	code := 0
	for _, *transport = range transports {
		if m.Run() != 0 {
			fmt.Println("failed with -transport", *transport)
			code = 1
			break
		}
	}
	if err := goleak.Find(); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// polled reports whether the poller carries the connections of clients.
func polled() bool { return *transport != "net" && slices.Contains(cleartextTransports, "poller") }

func newLoop() *stream.Loop {
	if *transport == "net" {
		return stream.NewNetLoop()
	}
	return stream.NewLoop()
}
