// Workload is the program in the tests' pods. Its argument names the role:
//
//	serve   shop, orders and stock, over HTTP/1.1 and gRPC; the default
//	linger  the same, but after SIGTERM it serves its open connections for a while
//	load    clients of the Service shop; GET / returns their counts
//	order   sends one request to orders and ends, as a Job does
//
// Nothing in it repeats a failed request.
package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const timeout = 10 * time.Second // of each request

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	role := "serve"
	if len(os.Args) > 1 {
		role = os.Args[1]
	}
	if err := run(ctx, role); err != nil {
		fmt.Fprintln(os.Stderr, "workload:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, role string) error {
	orders := os.Getenv("ORDERS_URL")
	switch role {
	case "serve":
		return serve(ctx, orders, os.Getenv("STOCK_URL"), listen)
	case "linger":
		return serve(ctx, orders, os.Getenv("STOCK_URL"), listenAndLinger)
	case "load":
		return load(ctx, "shop:80")
	case "order":
		pod, err := post(ctx, http.DefaultClient, orders+"/order", "")
		if err == nil {
			fmt.Println("served by", pod)
		}
		return err
	}
	return fmt.Errorf("unknown role %q; want serve, linger, load or order", role)
}

func newServer(handler http.Handler) *http.Server {
	server := &http.Server{Addr: ":8080", Handler: handler, ReadHeaderTimeout: timeout, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	return server
}

// listen serves port 8080 until ctx is done, and then finishes the active requests.
func listen(ctx context.Context, handler http.Handler) error {
	server := newServer(handler)
	stopped := make(chan error, 1)
	context.AfterFunc(ctx, func() { stopped <- server.Shutdown(context.Background()) })
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return <-stopped
}

// lingerTime lets the callers' next requests use up their open connections.
const lingerTime = 2 * time.Second

// listenAndLinger is listen for a pod whose callers still send requests when ctx is done. It refuses new
// connections, and ends each open one with a response. No proxy could save a POST that meets a silent close.
func listenAndLinger(ctx context.Context, handler http.Handler) error {
	server := newServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ctx.Err() != nil {
			w.Header().Set("Connection", "close")
		}
		handler.ServeHTTP(w, r)
	}))
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", server.Addr)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	if err := server.Serve(listener); !errors.Is(err, net.ErrClosed) {
		return err
	}
	time.Sleep(lingerTime)
	return server.Shutdown(context.WithoutCancel(ctx))
}
