// Package trace records requests as spans and exports them with the OpenTelemetry SDK over OTLP.
// It does not depend on the proxy.
package trace

import (
	"context"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// Options configure a Tracer.
type Options struct {
	Name, Version string      // of the sidecar; OTEL_SERVICE_NAME sets the name of the service
	Warn          func(error) // called for each batch of spans that is lost
	Report        func(error) // called for other problems, such as variables that the SDK ignores
	// Env returns an environment variable of the process. The SDK reads the same variables.
	Env func(string) string
}

// Tracer creates spans. The SDK queues up to 2,048 spans (OTEL_BSP_MAX_QUEUE_SIZE) for the
// exporter, and drops further ones.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	methods  []string // known HTTP methods
}

// Open starts tracing if the standard OTEL_* variables configure it, else it returns nil.
func Open(ctx context.Context, o Options) (*Tracer, error) {
	wanted, err := protocolFrom(o.Env)
	if err != nil || wanted == off {
		return nil, err
	}
	endpoint, err := endpointFrom(o.Env)
	if err != nil {
		return nil, err
	}
	if o.Report != nil {
		reportTo(o.Report)
	}
	exporter, err := newExporter(ctx, wanted, endpoint)
	if err != nil {
		return nil, fmt.Errorf("tracing (OTEL_EXPORTER_OTLP_*): %w", err)
	}
	of, err := resource.New(ctx, resource.WithAttributes(attribute.String("service.name", "outrider"), attribute.String("service.instance.id", o.Name), attribute.String("service.version", o.Version)), resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil && o.Report != nil {
		o.Report(fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)) // the other attributes are used
	}
	provider := sdk.NewTracerProvider(sdk.WithBatcher(&reportingExporter{exporter, o.Warn}), sdk.WithResource(of))
	return &Tracer{provider, provider.Tracer("outrider", trace.WithInstrumentationVersion(o.Version)), knownMethods(o.Env)}, nil
}

// flushTimeout limits the time for exporting the last spans.
const flushTimeout = 2 * time.Second

// Close exports the remaining spans, for up to flushTimeout.
func (t *Tracer) Close() {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	_ = t.provider.Shutdown(ctx)
}

// reportingExporter reports batches that are lost.
type reportingExporter struct {
	sdk.SpanExporter
	warn func(error)
}

// ExportSpans implements the SDK's SpanExporter.
func (w *reportingExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	if err := w.SpanExporter.ExportSpans(ctx, spans); err != nil && w.warn != nil {
		w.warn(fmt.Errorf("%d spans were dropped: %w", len(spans), err))
	}
	return nil // the error was reported
}
