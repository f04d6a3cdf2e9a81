package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	pb "google.golang.org/grpc/interop/grpc_testing"
)

const (
	body      = `{"item": "lamp", "count": 1}`
	requestID = "X-Request-Id"
)

// post sends a POST, and returns the body of a response with status 200. id may be empty.
func post(ctx context.Context, client *http.Client, url, id string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if id != "" {
		request.Header.Set(requestID, id)
	}
	request.GetBody = nil // net/http would repeat a request that it could not write
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(response.Body)
	_ = response.Body.Close()
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(text)))
	}
	return string(text), err
}

// dial returns a gRPC client with one connection. As by default, it repeats only calls that the
// server has refused unseen.
func dial(address string) (pb.TestServiceClient, error) {
	if !strings.Contains(address, ":") {
		address += ":80"
	}
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	return pb.NewTestServiceClient(conn), nil
}
