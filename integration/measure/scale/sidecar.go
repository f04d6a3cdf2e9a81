//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"outrider/integration/tools/program"
)

// patience limits how long a job waits for an expected event; the machine may be busy.
const patience = 2 * time.Minute

// sidecar is the running program.
type sidecar struct {
	*process
	address string // for requests
	status  string
	client  *http.Client
}

// serve starts a sidecar, and returns when it is ready. The configuration is added to
// that of the listeners.
func (j *job) serve(ctx context.Context, configuration string) (*sidecar, error) {
	s := &sidecar{client: &http.Client{Timeout: patience}}
	var admin string
	for _, address := range []*string{&s.address, &s.status, &admin} {
		var err error
		if *address, err = program.Address(); err != nil {
			return nil, err
		}
	}
	text := fmt.Sprintf("listen: %q\nstatus: { listen: %q }\nadmin: { listen: %q }\n%s", s.address, s.status, admin, configuration)
	if err := j.write("outrider.yaml", text); err != nil {
		return nil, err
	}
	var err error
	if s.process, err = j.start(ctx, "run"); err != nil {
		return nil, err
	}
	err = until(ctx, "the sidecar is ready", func() bool {
		_, err := s.get("http://" + s.status + "/readyz")
		return err == nil
	})
	if err != nil {
		return nil, s.abort(err)
	}
	return s, nil
}

// get returns the body of a response, which must have the status 200.
func (s *sidecar) get(url string) (string, error) {
	response, err := s.client.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s\n%.300s", url, response.Status, text)
	}
	return string(text), err
}

// metric returns the value of a metric.
func (s *sidecar) metric(name string) (int64, error) {
	text, err := s.get("http://" + s.status + "/metrics")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(text) {
		if value, found := strings.CutPrefix(line, name+" "); found {
			number, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			return int64(number), err
		}
	}
	return 0, fmt.Errorf("there is no metric %s", name)
}

// stop ends the sidecar after a successful job, and adds its cost.
func (s *sidecar) stop() error {
	allocations, err := s.metric("go_memstats_mallocs_total")
	if err != nil {
		return s.abort(err)
	}
	s.job.cost.allocations += allocations
	s.client.CloseIdleConnections()
	if err := s.command.Process.Signal(syscall.SIGTERM); err != nil {
		return s.abort(err)
	}
	return s.wait()
}

// abort kills the sidecar, and returns the reason together with the sidecar's log.
func (s *sidecar) abort(reason error) error {
	_ = s.command.Process.Kill()
	<-s.peak
	_ = s.command.Wait()
	return fmt.Errorf("%w\n%s", reason, s.output.Bytes())
}

// until polls a condition, ever more seldom, since asking the sidecar is work for it.
func until(ctx context.Context, what string, holds func() bool) error {
	late := time.NewTimer(patience)
	defer late.Stop()
	for pause := 10 * time.Millisecond; !holds(); pause = min(2*pause, time.Second) {
		select {
		case <-time.After(pause):
		case <-late.C:
			return fmt.Errorf("not within %v: %s", patience, what)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
