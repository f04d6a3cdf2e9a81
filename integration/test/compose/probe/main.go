// The command probe is an app that echoes the header X-Seen over HTTP, WebSocket and gRPC, and the client for it.
//
//	probe serve :3000
//	probe ask shop:3000      one line for each protocol
//	probe watch shop:3000    one line whenever the result changes, with a new connection each time
//	probe keep shop:3000     the same with one connection, for as long as that works
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
)

func main() {
	var err error
	switch verb, address := os.Args[1], os.Args[2]; verb {
	case "serve":
		err = serve(address)
	case "ask":
		err = ask(address)
	default:
		watch(address, verb == "keep")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(address string) error {
	calls := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(calls, health.NewServer())
	server := &http.Server{Addr: address, Protocols: new(http.Protocols), ReadHeaderTimeout: time.Minute}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen := cmp.Or(r.Header.Get("X-Seen"), "bypass")
		w.Header().Set("X-Seen", seen)
		switch {
		case r.ProtoMajor == 2:
			calls.ServeHTTP(w, r)
		case r.Header.Get("Upgrade") != "":
			if conn, err := websocket.Accept(w, r, nil); err == nil {
				_ = conn.Write(r.Context(), websocket.MessageText, []byte(seen))
				_ = conn.Close(websocket.StatusNormalClosure, "")
			}
		}
	})
	return server.ListenAndServe()
}

// ask waits for the port, as the tests of a project do, and then tries each protocol once.
func ask(address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	seen, err := overHTTP(http.DefaultClient, address)
	for ; errors.Is(err, syscall.ECONNREFUSED) && ctx.Err() == nil; seen, err = overHTTP(http.DefaultClient, address) {
		time.Sleep(20 * time.Millisecond)
	}
	if err != nil {
		return err
	}
	message, socketErr := overWebSocket(ctx, address)
	header, grpcErr := overGRPC(ctx, address)
	fmt.Printf("http %s\nwebsocket %s\ngrpc %s\n", seen, message, header)
	return errors.Join(socketErr, grpcErr)
}

func watch(address string, keepAlive bool) {
	client := &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: !keepAlive}}
	for last := ""; ; time.Sleep(10 * time.Millisecond) {
		now, err := overHTTP(client, address)
		if errors.Is(err, syscall.ECONNREFUSED) {
			now = "refused"
		} else if err != nil {
			now = "failed"
		}
		if now != last {
			fmt.Println(now)
		}
		last = now
	}
}

func overHTTP(client *http.Client, address string) (string, error) {
	response, err := client.Get("http://" + address)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK {
		return "", errors.Join(fmt.Errorf("status %d", response.StatusCode), err)
	}
	return response.Header.Get("X-Seen"), nil
}

func overWebSocket(ctx context.Context, address string) (string, error) {
	conn, _, err := websocket.Dial(ctx, "ws://"+address, nil) //nolint:bodyclose // the library does that
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.CloseNow() }()
	_, message, err := conn.Read(ctx)
	return string(message), err
}

func overGRPC(ctx context.Context, address string) (string, error) {
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	var header metadata.MD
	_, err = grpc_health_v1.NewHealthClient(conn).Check(ctx, new(grpc_health_v1.HealthCheckRequest), grpc.Header(&header))
	return cmp.Or(header.Get("X-Seen")...), err
}
