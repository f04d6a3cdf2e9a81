package admin

import (
	"context"
	"errors"
	"fmt"
	"log" //nolint:depguard // http.Server takes no other logger
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
)

const (
	headTimeout   = 5 * time.Second
	bodyTimeout   = 10 * time.Second
	writeTimeout  = 2 * time.Minute // from the end of the head; also limits the duration of a reload
	idleTimeout   = time.Minute
	maxHead       = 16 << 10 // bytes
	shutdownGrace = 2 * time.Second
)

// Serve handles connections to ln with h until ctx is done, and closes ln. Active requests then
// have two seconds to finish before their contexts are cancelled. All goroutines have ended when
// it returns. The error is nil if ctx was the reason.
//
// It keeps at most 512 connections, or limit if that is lower and positive. At the limit, a new
// connection closes the one that has been idle for the longest time.
func Serve(ctx context.Context, ln net.Listener, h http.Handler, log logrus.FieldLogger, limit int) error {
	conns := &connections{limit: maxConnections}
	if limit > 0 {
		conns.limit = min(limit, maxConnections)
	}
	server := newServer(withShutdown(h, ctx.Done()), log, conns)
	ended := make(chan error, 1)
	conns.open.Go(func() { ended <- server.Serve(persistentListener{ln}) })
	defer conns.open.Wait()

	select {
	case err := <-ended:
		_ = server.Close()
		if ctx.Err() != nil {
			return nil
		}
		return fmt.Errorf("serve on %s: %w", ln.Addr(), err)
	case <-ctx.Done():
		shutdown(server, log)
		<-ended            //nolint:errcheck // what ended it is ctx
		_ = server.Close() // unfinished connections, and those that Shutdown missed
		return nil
	}
}

// persistentListener has http.Server retry after every error of Accept. By itself it stops
// serving after most of them, such as EPERM from a firewall.
type persistentListener struct{ net.Listener }

func (l persistentListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return nil, temporaryError{err}
	}
	return conn, err
}

// temporaryError is a net.Error that http.Server retries.
type temporaryError struct{ error }

func (temporaryError) Temporary() bool { return true }
func (temporaryError) Timeout() bool   { return false }

func newServer(h http.Handler, log logrus.FieldLogger, conns *connections) *http.Server {
	return &http.Server{
		Handler:           withBodyTimeout(h),
		ReadHeaderTimeout: headTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHead,
		ErrorLog:          errorLog(log),
		ConnState:         conns.track,

		DisableGeneralOptionsHandler: true,
	}
}

// withBodyTimeout limits the time for reading a body, even if h does not read it. http.Server's
// ReadTimeout would continue after the body was read, and cancel a request with a slow response.
func withBodyTimeout(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout))
		}
		h.ServeHTTP(w, r)
	})
}

// shutdown stops accepting connections, and gives active requests time to finish.
func shutdown(server *http.Server, log logrus.FieldLogger) {
	soon, cancel := context.WithTimeout(context.Background(), shutdownGrace)
	defer cancel()
	if err := server.Shutdown(soon); err != nil {
		log.WithError(err).Debug("admin: closing connections that did not finish in time")
	}
}

// errorLog forwards the messages of http.Server to the log.
func errorLog(to logrus.FieldLogger) *log.Logger { return log.New(logWriter{to}, "", 0) }

type logWriter struct{ log logrus.FieldLogger }

func (w logWriter) Write(line []byte) (int, error) {
	w.log.Warn("admin: " + strings.TrimSpace(string(line)))
	return len(line), nil
}
