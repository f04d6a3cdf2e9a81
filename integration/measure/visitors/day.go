package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A task is what one ordinary client does, beside some idle event streams of other users.
type task struct {
	name    string
	streams int
	// measure returns the text of a cell.
	measure func(*site, context.Context, *server) string
}

func tasks() []task {
	const fanOut, browse = "60 GETs of 300 ms", "20 small GETs behind the client's own four downloads"
	return []task{
		{fanOut, 150, (*site).fanOut},
		{fanOut, 300, (*site).fanOut},
		{fanOut, 600, (*site).fanOut},
		{browse, 150, (*site).browse},
		{browse, 300, (*site).browse},
		{browse, 480, (*site).browse},
		{"100 photos from an HTTP/2 backend: heads that arrive", 0, (*site).synchronize},
	}
}

const (
	// taskTime is the time after which an ordinary client gives up.
	taskTime = 3 * time.Second
	// homeRate is the speed of its link when it downloads, 16 Mbit/s, in bytes per second.
	homeRate = 2_000_000
)

// compareDays prints a table row by row, and returns it.
func (s *site) compareDays(ctx context.Context, contenders []contender, out io.Writer) (string, error) {
	var table strings.Builder
	out = io.MultiWriter(out, &table)
	fmt.Fprint(out, "| one client | idle event streams |")
	for _, c := range contenders {
		fmt.Fprintf(out, " %s |", c.name)
	}
	fmt.Fprintf(out, "\n|---|--:|%s\n", strings.Repeat("--:|", len(contenders)))
	for _, t := range tasks() {
		fmt.Fprintf(out, "| %s | %d |", t.name, t.streams)
		for _, c := range contenders {
			cell, err := s.measureTask(ctx, c, t)
			if err != nil {
				return "", err
			}
			fmt.Fprintf(out, " %s |", cell)
		}
		fmt.Fprintln(out)
	}
	fmt.Fprintf(out, "\nEach cell is one run on a new server. The client has one HTTP/2 connection, downloads at 16 Mbit/s, and gives up after %v. "+
		"The event streams of the other users are cleartext HTTP/1.1. nginx always speaks HTTP/1.1 to the backend.\n", taskTime)
	return table.String(), ctx.Err()
}

func (s *site) measureTask(ctx context.Context, c contender, t task) (string, error) {
	v, err := s.start(ctx, c)
	if err != nil {
		return "", err
	}
	defer v.stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range t.streams {
		if err := openStream(ctx, v.addresses[cleartext]); err != nil {
			return "", fmt.Errorf("open an event stream through %s: %w", c.name, err)
		}
	}
	return t.measure(s, ctx, v), nil
}

// openStream returns when an event stream has begun. It stays open until ctx is done.
func openStream(ctx context.Context, address string) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(taskTime))
	fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", eventsPath)
	status, err := bufio.NewReader(c).ReadString('\n')
	if err == nil && !strings.Contains(status, " 200 ") {
		return fmt.Errorf("the response begins with %q", status)
	}
	return err
}

func (s *site) fanOut(ctx context.Context, v *server) string {
	c, err := s.connect(ctx, v.addresses[app], speed{})
	if err != nil {
		return "failed"
	}
	defer func() { _ = c.Close() }()
	return timeOfAll(ctx, 60, func(ctx context.Context) error { return s.get(ctx, c, itemPath) })
}

func (s *site) browse(ctx context.Context, v *server) string {
	c, err := s.connect(ctx, v.addresses[app], speed{homeRate, time.Now().Add(time.Hour)})
	if err != nil {
		return "failed"
	}
	var downloads sync.WaitGroup
	defer downloads.Wait()
	defer func() { _ = c.Close() }()
	for range 4 {
		downloads.Go(func() { _ = s.get(ctx, c, videoPath) }) // they end with the connection
	}
	time.Sleep(50 * time.Millisecond)
	return timeOfAll(ctx, 20, func(ctx context.Context) error { return s.get(ctx, c, pagePath) })
}

// synchronize asks for many files at once, like a program that gives up a request whose response does not begin.
func (s *site) synchronize(ctx context.Context, v *server) string {
	const files = 100
	c, err := s.connect(ctx, v.addresses[http2App], speed{homeRate, time.Now().Add(time.Hour)})
	if err != nil {
		return "failed"
	}
	defer func() { _ = c.Close() }()
	if s.get(ctx, c, pagePath) != nil {
		return "failed"
	}
	var heads atomic.Int64
	together(ctx, files, func(ctx context.Context) error {
		response, err := send(ctx, c, photoPath)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode == http.StatusOK {
			heads.Add(1)
		}
		_, err = io.Copy(io.Discard, response.Body)
		return err
	})
	return fmt.Sprintf("%d of %d", heads.Load(), files)
}

// timeOfAll returns the time that so many concurrent requests take, or how many have arrived if some have not.
func timeOfAll(ctx context.Context, n int, request func(context.Context) error) string {
	began := time.Now()
	if arrived := together(ctx, n, request); arrived < n {
		return fmt.Sprintf("only %d of %d", arrived, n)
	}
	return fmt.Sprintf("%.1f s", time.Since(began).Seconds())
}

// together runs so many requests at once for up to taskTime, and returns how many have succeeded.
func together(ctx context.Context, n int, request func(context.Context) error) int {
	ctx, cancel := context.WithTimeout(ctx, taskTime)
	defer cancel()
	var requests sync.WaitGroup
	var succeeded atomic.Int64
	for range n {
		requests.Go(func() {
			if request(ctx) == nil {
				succeeded.Add(1)
			}
		})
	}
	requests.Wait()
	return int(succeeded.Load())
}
