//go:build linux

package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// maxOpen limits the POSTs without a response. Otherwise a moment without CPU would start an overload that never ends.
const maxOpen = 20

// load sends POSTs at random times, and catches up after a delay.
type load struct {
	url    string
	onLoss func(error)

	// These may be read once the load has stopped.
	sent int
	took time.Duration

	lost   atomic.Int64
	served [replicas]atomic.Int64
}

// start sends so many POSTs a second. stop waits for their responses.
func (l *load) start(rate int) (stop func()) {
	client := &http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: maxOpen, IdleConnTimeout: 5 * time.Second}}
	var tasks sync.WaitGroup
	var stopped atomic.Bool
	open := make(chan struct{}, maxOpen)
	tasks.Go(func() {
		began := time.Now()
		defer func() { l.took = time.Since(began) }()
		for due := began; !stopped.Load(); l.sent++ {
			due = due.Add(time.Duration(rand.ExpFloat64() * float64(time.Second) / float64(rate)))
			time.Sleep(time.Until(due))
			open <- struct{}{}
			tasks.Go(func() {
				defer func() { <-open }()
				if err := l.post(client); err != nil {
					l.lost.Add(1)
					l.onLoss(err)
				}
			})
		}
	})
	return func() {
		stopped.Store(true)
		tasks.Wait()
	}
}

func (l *load) post(client *http.Client) error {
	response, err := client.Post(l.url, "text/plain", strings.NewReader("order"))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	for i := range replicas {
		if response.StatusCode == http.StatusOK && strings.Contains(string(body), replicaName(i)) {
			l.served[i].Add(1)
			return nil
		}
	}
	return fmt.Errorf("%s: %q", response.Status, body)
}
