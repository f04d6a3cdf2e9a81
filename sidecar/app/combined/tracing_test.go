package combined

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"

	"outrider/integration/testkit/poll"
	"outrider/sidecar/internal/report/trace"
)

const (
	// rewrittenFolder begins each path that the script rewrites. It is also the value of secretVariable.
	rewrittenFolder = "rewritten-by-the-script"
	secretVariable  = "REWRITTEN_FOLDER"
)

func (s *setup) declareSecret() {
	s.hasSecret = true
	s.set("script.secrets: " + secretVariable)
}

// startTracer returns nil if the setup has no sampling rate. The test fails if spans are lost or show the secret.
func (s *setup) startTracer(t *testing.T) *trace.Tracer {
	if s.samplingRate == "" {
		return nil
	}
	var exported, closed atomic.Bool
	hidden := s.hasSecret && !s.warmsCache // warmCache sends the rewritten paths as a client
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		spans, _ := io.ReadAll(r.Body) // the tracer reports a failure
		if i := bytes.Index(spans, []byte(rewrittenFolder)); hidden && i >= 0 {
			t.Errorf("a span shows the secret: %.200q", spans[max(0, i-100):])
		}
		if bytes.Contains(spans, []byte("url.path")) {
			exported.Store(true)
		}
	}))
	t.Cleanup(collector.Close)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
	t.Setenv("OTEL_EXPORTER_OTLP_COMPRESSION", "none")
	t.Setenv("OTEL_TRACES_SAMPLER", "traceidratio")
	t.Setenv("OTEL_TRACES_SAMPLER_ARG", s.samplingRate)
	t.Setenv("OTEL_BSP_MAX_QUEUE_SIZE", "100000")
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "20")
	warn := func(err error) {
		if !closed.Load() { // on a busy machine, Close may give up the last spans
			t.Errorf("tracing: %v", err)
		}
	}
	tracer, err := trace.Open(t.Context(), trace.Options{Name: "combined", Env: os.Getenv, Warn: warn})
	must(t, err)
	t.Cleanup(func() { tracer.Close(); closed.Store(true) })
	if s.samplingRate == "1" {
		t.Cleanup(func() { poll.Until(t, "the span of a request is exported", exported.Load) })
	}
	return tracer
}
