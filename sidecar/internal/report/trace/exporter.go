package trace

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
)

// protocol is a protocol for OTLP, as in OTEL_EXPORTER_OTLP_PROTOCOL.
type protocol string

const (
	off          protocol = "" // the variables do not ask for traces
	httpProtobuf protocol = "http/protobuf"
	grpc         protocol = "grpc"
)

// newExporter returns an exporter for this protocol. It reads the OTEL_EXPORTER_OTLP_* variables.
func newExporter(ctx context.Context, p protocol, endpoint string, env func(string) string) (*otlptrace.Exporter, error) {
	own := overridingURL(endpoint, env)
	switch {
	case p == grpc && own == "":
		return otlptracegrpc.New(ctx) // connects in the background
	case p == grpc:
		return otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(own))
	case own == "":
		return otlptracehttp.New(ctx)
	}
	return otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(own))
}

// overridingURL returns the collector's URL if the SDK would take a wrong one from the variables, and otherwise "".
// The SDK misreads host:port, and does not let OTEL_EXPORTER_OTLP_INSECURE turn TLS on for an http:// URL.
func overridingURL(endpoint string, env func(string) string) string {
	const tracesPath = "/v1/traces" // gRPC ignores it
	_, insecure := insecureFrom(env)
	if !strings.Contains(endpoint, "://") {
		if insecure == "false" {
			return "https://" + endpoint + tracesPath
		}
		return "http://" + endpoint + tracesPath
	}
	u, err := url.Parse(strings.TrimSpace(endpoint))
	if err != nil || u.Scheme != "http" || insecure == "" || insecure == "true" {
		return ""
	}
	u.Scheme = "https"
	if env("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") == "" {
		u = u.JoinPath(tracesPath)
	}
	return u.String()
}

// endpointFrom returns the destination of the spans: a URL, host:port, or "" without any.
func endpointFrom(env func(string) string) (string, error) {
	for _, name := range []string{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT"} {
		value := env(name)
		if value == "" {
			continue
		}
		full := value
		if !strings.Contains(value, "://") {
			full = "http://" + value
		}
		if u, err := url.Parse(full); err != nil || u.Host == "" && u.Path == "" || full != value && u.Path != "" {
			return "", fmt.Errorf("%s is %q: write a URL, such as http://collector:4318", name, withoutCredentials(value))
		}
		return value, nil
	}
	return "", nil
}

// protocolFrom returns the protocol that the OTEL_* variables ask for. The error names a value that
// is not supported.
func protocolFrom(env func(string) string) (protocol, error) {
	endpoint, err := endpointFrom(env)
	if endpoint == "" && err == nil || strings.EqualFold(env("OTEL_SDK_DISABLED"), "true") {
		return off, nil
	}
	exporters := namesIn(env("OTEL_TRACES_EXPORTER"))
	switch {
	case len(exporters) == 0, slices.Contains(exporters, "otlp"):
	case slices.Equal(exporters, []string{"none"}):
		return off, nil
	default:
		return off, fmt.Errorf("OTEL_TRACES_EXPORTER is %q: only otlp and none are supported", env("OTEL_TRACES_EXPORTER"))
	}
	if err != nil {
		return off, err
	}
	for _, name := range []string{"OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "OTEL_EXPORTER_OTLP_PROTOCOL"} {
		switch wanted := protocol(strings.ToLower(env(name))); wanted {
		case "":
		case grpc, httpProtobuf:
			return wanted, nil
		default:
			return off, fmt.Errorf("%s is %q: only grpc and http/protobuf are supported", name, wanted)
		}
	}
	if strings.HasSuffix(strings.TrimSuffix(endpoint, "/"), ":"+grpcPort) {
		return grpc, nil
	}
	return httpProtobuf, nil
}

// withoutCredentials returns an endpoint without its user, password and query. It needs no valid URL, since a
// password with a slash or a space is the usual reason for an invalid one.
func withoutCredentials(endpoint string) string {
	if at := strings.LastIndexByte(endpoint, '@'); at >= 0 {
		start := 0
		if i := strings.Index(endpoint[:at], "://"); i >= 0 {
			start = i + len("://")
		}
		endpoint = endpoint[:start] + redacted + endpoint[at:]
	}
	endpoint, _, _ = strings.Cut(endpoint, "?")
	return endpoint
}

// grpcPort is the port for OTLP over gRPC. Collectors do not accept HTTP there.
const grpcPort = "4317"
