package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	pb "google.golang.org/grpc/interop/grpc_testing"
)

// work is the time that an order takes, so that some are in progress at any moment.
const work = 20 * time.Millisecond

// crashMark makes the app end at each start. The pod's shared memory outlasts its containers.
const crashMark = "/dev/shm/crash"

// service is all apps: a purchase goes to shop, which places an order with orders. That reserves
// the item with stock, if there is one. Each response names the pod that took the order. The
// messages are those of gRPC's interoperability tests.
type service struct {
	pb.UnimplementedTestServiceServer
	pod        string
	ordersURL  string
	stockURL   string // empty: there is no such service
	ordersGRPC pb.TestServiceClient
}

func serve(ctx context.Context, ordersURL, stockURL string, listen func(context.Context, http.Handler) error) error {
	if _, err := os.Stat(crashMark); err == nil {
		return errors.New("crashing again")
	}
	pod, err := os.Hostname()
	if err != nil {
		return err
	}
	orders, err := dial(strings.TrimPrefix(ordersURL, "http://"))
	if err != nil {
		return err
	}
	s := &service{pod: pod, ordersURL: ordersURL, stockURL: stockURL, ordersGRPC: orders}
	calls := grpc.NewServer()
	pb.RegisterTestServiceServer(calls, s)

	routes := http.NewServeMux()
	routes.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	routes.HandleFunc("GET /crash", crash)
	routes.HandleFunc("POST /purchase", s.purchase)
	routes.HandleFunc("POST /order", s.order)
	routes.HandleFunc("POST /reserve", func(w http.ResponseWriter, r *http.Request) { readBody(w, r) })
	routes.Handle("POST /grpc.testing.TestService/", calls)
	return listen(ctx, routes)
}

// crash ends the app at once, and for the rest of the pod's life.
func crash(w http.ResponseWriter, _ *http.Request) {
	if err := os.WriteFile(crashMark, nil, 0o600); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	os.Exit(1)
}

func (s *service) purchase(w http.ResponseWriter, r *http.Request) {
	if !readBody(w, r) {
		return
	}
	pod, err := post(r.Context(), http.DefaultClient, s.ordersURL+"/order", r.Header.Get(requestID))
	if err != nil {
		http.Error(w, s.pod+" called orders: "+err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = io.WriteString(w, pod)
}

func (s *service) order(w http.ResponseWriter, r *http.Request) {
	if !readBody(w, r) {
		return
	}
	if s.stockURL != "" {
		if _, err := post(r.Context(), http.DefaultClient, s.stockURL+"/reserve", r.Header.Get(requestID)); err != nil {
			http.Error(w, s.pod+" called stock: "+err.Error(), http.StatusInternalServerError)
			return
		}
	}
	time.Sleep(work)
	_, _ = io.WriteString(w, s.pod)
}

// readBody reports whether the body has arrived unchanged, and responds with 400 if not.
func readBody(w http.ResponseWriter, r *http.Request) bool {
	got, err := io.ReadAll(r.Body)
	if err != nil || string(got) != body {
		http.Error(w, "the body is incomplete", http.StatusBadRequest)
		return false
	}
	return true
}

// UnaryCall is a purchase.
func (s *service) UnaryCall(ctx context.Context, request *pb.SimpleRequest) (*pb.SimpleResponse, error) {
	return s.ordersGRPC.CacheableUnaryCall(ctx, request)
}

// CacheableUnaryCall is an order; despite its name, it is sent like any other call.
func (s *service) CacheableUnaryCall(context.Context, *pb.SimpleRequest) (*pb.SimpleResponse, error) {
	time.Sleep(work)
	return &pb.SimpleResponse{Hostname: s.pod}, nil
}
