// Package trace records requests as spans and exports them with the OpenTelemetry SDK over OTLP.
// It does not depend on the proxy.
package trace

import (
	"context"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// Options configure a Tracer.
type Options struct {
	Name, Version string      // of the sidecar; OTEL_SERVICE_NAME sets the name of the service
	Warn          func(error) // called after an export if spans were lost
	Report        func(error) // called for other problems, such as variables that the SDK ignores
	// Env returns an environment variable of the process. The SDK reads the same variables.
	Env func(string) string
	// Shared says that the sidecar runs an app, which gets the same variables.
	Shared bool
}

// Tracer creates spans. It queues up to 2,048 spans (OTEL_BSP_MAX_QUEUE_SIZE) for the
// exporter, and drops further ones.
type Tracer struct {
	provider   *sdk.TracerProvider
	tracer     trace.Tracer
	methods    []string // known HTTP methods
	collectors []string // see collectorsFrom

	endpoint, sampler string // see Describe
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
	sampler, err := samplerFrom(o.Env)
	if err != nil && o.Shared { // the default sampler would overrule the app's
		return nil, fmt.Errorf("%w: tracing is left to the app", err)
	}
	o.connectReports()
	if err := checkPropagators(o.Env); err != nil {
		o.Report(err)
	}
	if err := checkScheme(endpoint, o.Env); err != nil {
		o.Report(err)
	}
	exporter, err := newExporter(ctx, wanted, endpoint, o.Env)
	if err != nil {
		return nil, fmt.Errorf("tracing (OTEL_EXPORTER_OTLP_*): %w", err)
	}
	provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(newQueue(exporter, &o)), sdk.WithResource(o.resource(ctx)))
	return &Tracer{
		provider: provider, tracer: provider.Tracer("outrider", trace.WithInstrumentationVersion(o.Version)),
		methods: knownMethods(o.Env), collectors: collectorsFrom(o.Env), endpoint: withoutCredentials(endpoint), sampler: sampler,
	}, nil
}

// connectReports passes the SDK's messages to Report, and fills in the functions that are nil.
func (o *Options) connectReports() {
	if o.Warn == nil {
		o.Warn = func(error) {}
	}
	if o.Report == nil {
		o.Report = func(error) {}
		return
	}
	reportTo(o.Report)
}

// resource returns the description of the service to which the spans belong.
func (o *Options) resource(ctx context.Context) *resource.Resource {
	given, err := resource.New(ctx, resource.WithFromEnv())
	if err != nil {
		o.Report(fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)) // the other attributes are used
	}
	version := o.Version
	if o.Shared && given.Set().HasValue("service.name") {
		version = "" // it would pass for a version of the app; the scope still has it
	}
	own := stringAttributes("service.name", "outrider", "service.instance.id", o.Name, "service.version", version)
	all, _ := resource.New(ctx, resource.WithAttributes(own...), resource.WithTelemetrySDK(), resource.WithFromEnv()) // its error is that above
	return all
}

// Describe returns the collector without credentials, and the sampler with its ratio.
func (t *Tracer) Describe() (collector, sampler string) { return t.endpoint, t.sampler }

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
