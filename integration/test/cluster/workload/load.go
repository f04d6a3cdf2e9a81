package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	pb "google.golang.org/grpc/interop/grpc_testing"
)

const (
	busyPause = 50 * time.Millisecond
	// idlePause is longer than the preStop hooks, so that a connection can be silent throughout a drain.
	idlePause = 6 * time.Second
)

// client sends one request at a time, and returns the pod that took the order.
type client func(context.Context) (string, error)

// counts are the results so far. Each failure is also a line of the log.
type counts struct {
	mu       sync.Mutex
	Sent     map[string]int // finished requests, by client
	ServedBy map[string]int // successful requests, by the pod that took the order
	Failed   int
}

func load(ctx context.Context, address string) error {
	ctx, cancel := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()

	c := &counts{Sent: map[string]int{}, ServedBy: map[string]int{}}
	for name, pause := range map[string]time.Duration{"1": busyPause, "2": busyPause, "idle": idlePause} {
		call, err := grpcClient(address)
		if err != nil {
			return err
		}
		for kind, send := range map[string]client{
			"keep-alive": httpClient(address, &http.Transport{}),
			"close":      httpClient(address, &http.Transport{DisableKeepAlives: true}),
			"grpc":       call,
		} {
			c.register(kind + " " + name)
			clients.Go(func() { c.repeat(ctx, kind+" "+name, send, pause) })
		}
	}
	return listen(ctx, c)
}

func httpClient(address string, transport *http.Transport) client {
	c := &http.Client{Transport: transport}
	return func(ctx context.Context) (string, error) { return post(ctx, c, "http://"+address+"/purchase", "") }
}

func grpcClient(address string) (client, error) {
	shop, err := dial(address)
	return func(ctx context.Context) (string, error) {
		response, err := shop.UnaryCall(ctx, &pb.SimpleRequest{Payload: &pb.Payload{Body: []byte(body)}})
		return response.GetHostname(), err
	}, err
}

func (c *counts) register(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Sent[name] = 0
}

func (c *counts) repeat(ctx context.Context, name string, send client, pause time.Duration) {
	for {
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
		pod, err := send(limited)
		cancel()
		c.record(name, pod, err)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

func (c *counts) record(name, pod string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Sent[name]++
	if err != nil {
		c.Failed++
		fmt.Printf("%s %s: %v\n", time.Now().UTC().Format("15:04:05.000"), name, err)
		return
	}
	c.ServedBy[pod]++
}

func (c *counts) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = json.NewEncoder(w).Encode(c) // the reader notices a truncated response
}
