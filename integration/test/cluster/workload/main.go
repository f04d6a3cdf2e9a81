// Workload is the program in the tests' pods. Its argument names the role:
//
//	serve   shop, orders and stock, over HTTP/1.1 and gRPC; the default
//	load    clients of the Service shop; GET / returns their counts
//	order   sends one request to orders and ends, as a Job does
//
// Nothing in it repeats a failed request.
package main

import (
	"context"
	"errors"
	"fmt"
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
		return serve(ctx, orders, os.Getenv("STOCK_URL"))
	case "load":
		return load(ctx, "shop:80")
	case "order":
		pod, err := post(ctx, http.DefaultClient, orders+"/order", "")
		if err == nil {
			fmt.Println("served by", pod)
		}
		return err
	}
	return fmt.Errorf("unknown role %q; want serve, load or order", role)
}

// listen serves port 8080 until ctx is done, and then finishes the active requests.
func listen(ctx context.Context, handler http.Handler) error {
	server := &http.Server{Addr: ":8080", Handler: handler, ReadHeaderTimeout: timeout, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	stopped := make(chan error, 1)
	context.AfterFunc(ctx, func() { stopped <- server.Shutdown(context.Background()) })
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return <-stopped
}
