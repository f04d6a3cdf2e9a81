package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// backend is the running C program of the folder backend: two servers in one process,
// "one" and "two".
type backend struct {
	*process
	one, two  string // host:port, or unix:path
	bodyBytes int

	ask     *os.File // a byte written here ...
	tell    *os.File // ... is answered here with the counters
	answers *bufio.Reader
}

// counts are the requests that each of the two servers received.
type counts struct{ one, two int }

func (c counts) since(earlier counts) counts {
	return counts{one: c.one - earlier.one, two: c.two - earlier.two}
}

// behavior says how the backend serves.
type behavior struct {
	bodyBytes  int
	emptyLines int           // each request ends with so many
	delay      time.Duration // of each answer, in whole milliseconds
	directory  string        // for Unix domain sockets; empty: it listens on loopback
}

func startBackend(path string, how behavior, cores []int) (*backend, error) {
	stdin, ask, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("start the backend: %w", err)
	}
	defer stdin.Close()
	tell, stdout, err := os.Pipe()
	if err != nil {
		ask.Close()
		return nil, fmt.Errorf("start the backend: %w", err)
	}
	defer stdout.Close()

	b := &backend{bodyBytes: how.bodyBytes, ask: ask, tell: tell, answers: bufio.NewReader(tell)}
	arguments := []string{strconv.Itoa(how.bodyBytes), strconv.Itoa(how.emptyLines), strconv.Itoa(int(how.delay.Milliseconds()))}
	if how.directory != "" {
		arguments = append(arguments, how.directory)
	}
	b.process, err = start(launch{
		name: "backend", path: path, arguments: arguments, cores: cores,
		log: filepath.Join(filepath.Dir(path), "backend.log"), stdin: stdin, stdout: stdout,
	})
	if err != nil {
		ask.Close()
		tell.Close()
		return nil, err
	}
	if err := b.readPorts(); err != nil {
		b.close()
		return nil, err
	}
	if how.directory != "" {
		b.one, b.two = "unix:"+filepath.Join(how.directory, "one"), "unix:"+filepath.Join(how.directory, "two")
	}
	return b, nil
}

func (b *backend) close() {
	_ = b.stop()
	b.ask.Close()
	b.tell.Close()
}

// body returns the body of every response of the server with that name.
func (b *backend) body(name string) string {
	return name + strings.Repeat(".", b.bodyBytes-len(name))
}

func (b *backend) readPorts() error {
	for _, server := range []struct {
		name    string
		address *string
	}{{"one", &b.one}, {"two", &b.two}} {
		var port int
		if err := b.scan(server.name+" %d\n", &port); err != nil {
			return fmt.Errorf("learn the backend's ports: %w%s", err, b.lastWords())
		}
		*server.address = net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	}
	return nil
}

// counts returns the number of requests received so far.
func (b *backend) counts() (counts, error) {
	if _, err := b.ask.Write([]byte{'\n'}); err != nil {
		return counts{}, fmt.Errorf("ask the backend for its counters: %w", err)
	}
	var c counts
	if err := b.scan("one %d two %d\n", &c.one, &c.two); err != nil {
		return counts{}, fmt.Errorf("ask the backend for its counters: %w", err)
	}
	return c, nil
}

func (b *backend) scan(format string, values ...any) error {
	if err := b.tell.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	line, err := b.answers.ReadString('\n')
	if err != nil {
		return err
	}
	if _, err := fmt.Sscanf(line, format, values...); err != nil {
		return fmt.Errorf("%q: %w", line, err)
	}
	return nil
}

// settled returns the counters once they no longer change: requests that were in flight
// when the load ended arrive a moment later.
func (b *backend) settled(ctx context.Context) (counts, error) {
	last, err := b.counts()
	if err != nil {
		return counts{}, err
	}
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return counts{}, context.Cause(ctx)
		case <-tick.C:
		}
		now, err := b.counts()
		if err != nil {
			return counts{}, err
		}
		if now == last {
			return now, nil
		}
		last = now
	}
}
