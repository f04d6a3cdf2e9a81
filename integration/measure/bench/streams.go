package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// multiplex sends requests over HTTP/2 by h2load, several at a time on each connection.
func (b *bench) multiplex(ctx context.Context, p *proxy) (measurement, error) {
	return b.meter(ctx, p, func() (load, error) {
		log := filepath.Join(b.dir, "h2load.log")
		if err := os.Remove(log); err != nil && !errors.Is(err, os.ErrNotExist) { // h2load appends
			return load{}, err
		}
		command := []string{
			"-c", listOf(b.layout.load), "h2load", "--log-file=" + log,
			"-D", strconv.Itoa(int(b.duration.Seconds())), "-c", strconv.Itoa(b.connections / b.perConnection), "-m", strconv.Itoa(b.perConnection),
		}
		if b.uploadBytes > 0 {
			file := filepath.Join(b.dir, "upload")
			if err := os.WriteFile(file, []byte(b.upload()), 0o600); err != nil {
				return load{}, err
			}
			command = append(command, "-d", file)
		}
		if b.calls {
			command = append(command, "-H", "content-type: application/grpc", "-H", "te: trailers")
		}
		if b.gzip {
			command = append(command, "-H", "accept-encoding: gzip")
		}
		scheme := "http://"
		if b.encrypted {
			scheme = "https://"
		}
		text, err := output(ctx, "taskset", append(command, scheme+p.streams+b.path())...)
		if err != nil {
			return load{}, fmt.Errorf("h2load: %w\n%s", err, text)
		}
		return parseH2load(text, log)
	})
}

// parseH2load reads the totals that h2load prints, and the time of each request from its log.
func parseH2load(text, log string) (load, error) {
	var l load
	var total, started, succeeded, failed, errored, timedOut int
	for line := range strings.Lines(text) {
		_, _ = fmt.Sscanf(line, "requests: %d total, %d started, %d done, %d succeeded, %d failed, %d errored, %d timeout",
			&total, &started, &l.requests, &succeeded, &failed, &errored, &timedOut)
		if rest, ok := strings.CutPrefix(line, "finished in "); ok {
			took, _, _ := strings.Cut(rest, ",")
			l.took, _ = time.ParseDuration(took)
		}
	}
	if l.requests == 0 || l.took == 0 {
		return l, fmt.Errorf("h2load received no answer:\n%s", text)
	}
	l.badStatus = l.requests - succeeded
	l.rate = float64(l.requests) / l.took.Seconds()
	times, err := readTimes(log)
	if err != nil {
		return l, err
	}
	l.p50, l.p99, l.p999 = times.at(0.5), times.at(0.99), times.at(0.999)
	return l, nil
}

// readTimes returns the sorted times of all requests. Each line has the start, the status and the
// microseconds of one.
func readTimes(log string) (latencies, error) {
	file, err := os.Open(log)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var times latencies
	for lines := bufio.NewScanner(file); lines.Scan(); {
		if fields := strings.Fields(lines.Text()); len(fields) == 3 {
			if took, err := strconv.Atoi(fields[2]); err == nil {
				times = append(times, time.Duration(took)*time.Microsecond)
			}
		}
	}
	if len(times) == 0 {
		return nil, errors.New("the log of h2load has no requests")
	}
	slices.Sort(times)
	return times, nil
}

// multiplexed returns the scenarios with HTTP/2 clients.
func multiplexed() []scenario {
	all := []scenario{
		{name: "h2c1", title: "HTTP/2 in cleartext: 32 connections, one stream each", perConnection: 1},
		{name: "h2c10", title: "HTTP/2 in cleartext: 8 connections, 10 streams each", connections: 80, perConnection: 10},
		{name: "h2c50", title: "HTTP/2 in cleartext: one connection, 50 streams", connections: 50, perConnection: 50},
		{name: "h2body10k", title: "HTTP/2 in cleartext: answers of 10 kB, 8 connections, 10 streams each", connections: 80, perConnection: 10, bodyBytes: 10 * kilobyte},
		{name: "h2upload20k", title: "HTTP/2 in cleartext: uploads of 20 kB, 8 connections, 10 streams each", connections: 80, perConnection: 10, uploadBytes: 20 * kilobyte},
		{name: "h2", title: "HTTP/2 over TLS: 32 connections, one stream each", perConnection: 1, encrypted: true},
		{name: "h2tls10", title: "HTTP/2 over TLS: 8 connections, 10 streams each", connections: 80, perConnection: 10, encrypted: true},
		{name: "grpc", title: "gRPC, unary calls: 8 connections over TLS, 10 calls each, h2c to the backends", connections: 80, perConnection: 10, uploadBytes: 128, encrypted: true, calls: true},
		{name: "grpc300k", title: "gRPC, messages of 300 kB: 8 calls at once over TLS, h2c to the backends", connections: 8, perConnection: 8, uploadBytes: 300 * kilobyte, encrypted: true, calls: true},
	}
	for i := range all {
		all[i].measure = (*bench).multiplex
	}
	all = append(all, scenario{name: "grpcstream", title: "gRPC, messages in 32 open calls over TLS, h2c to the backends", encrypted: true, calls: true, measure: (*bench).exchangeMessages})
	for i := range all {
		s := &all[i]
		s.streams, s.contenders, s.view = true, encrypting(), encryptedView()
	}
	return all
}
