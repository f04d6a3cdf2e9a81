package trace

import (
	"strings"
	"testing"
)

func TestTheEnvironmentSelectsTheExporter(t *testing.T) {
	const endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4318"
	for _, row := range []struct {
		env  string
		want protocol
		err  string
	}{
		{"", off, ""},
		{endpoint, httpProtobuf, ""},
		{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://127.0.0.1:4318/v1/traces", httpProtobuf, ""},
		{"OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4317", grpc, ""},
		{"OTEL_EXPORTER_OTLP_ENDPOINT=collector:4317", grpc, ""},
		{"OTEL_EXPORTER_OTLP_ENDPOINT=collector:4318", httpProtobuf, ""},
		{"OTEL_EXPORTER_OTLP_ENDPOINT=::no", off, "write a URL, such as http://collector:4318"},
		{"OTEL_EXPORTER_OTLP_ENDPOINT=::no OTEL_TRACES_EXPORTER=none", off, ""},
		{endpoint + " OTEL_TRACES_EXPORTER=none", off, ""},
		{endpoint + " OTEL_TRACES_EXPORTER=otlp OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf", httpProtobuf, ""},
		{endpoint + " OTEL_TRACES_EXPORTER=console,otlp OTEL_EXPORTER_OTLP_PROTOCOL=grpc", grpc, ""},
		{endpoint + " OTEL_EXPORTER_OTLP_PROTOCOL=grpc OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf", httpProtobuf, ""},
		{endpoint + " OTEL_SDK_DISABLED=true", off, ""},
		{endpoint + " OTEL_TRACES_EXPORTER=zipkin", off, "only otlp and none are supported"},
		{endpoint + " OTEL_EXPORTER_OTLP_PROTOCOL=http/json", off, "only grpc and http/protobuf are supported"},
	} {
		got, err := protocolFrom(func(name string) string {
			for pair := range strings.FieldsSeq(row.env) {
				if value, ok := strings.CutPrefix(pair, name+"="); ok {
					return value
				}
			}
			return ""
		})
		if got != row.want || (err == nil) != (row.err == "") || err != nil && !strings.Contains(err.Error(), row.err) {
			t.Errorf("%q: %q, %v", row.env, got, err)
		}
	}
}

func TestProblemsOfTheSDKAreReported(t *testing.T) {
	variables := map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:1", "OTEL_EXPORTER_OTLP_TIMEOUT": "5s", "OTEL_TRACES_SAMPLER": "unknown", "OTEL_EXPORTER_OTLP_HEADERS": "secret", "OTEL_RESOURCE_ATTRIBUTES": "no-value"}
	for name, value := range variables {
		t.Setenv(name, value) // the SDK reads them itself
	}
	var reported []string
	tracer, err := Open(t.Context(), Options{Name: "test", Env: func(name string) string { return variables[name] }, Report: func(err error) { reported = append(reported, err.Error()) }})
	if err != nil {
		t.Fatal(err)
	}
	tracer.Close()
	if text := strings.Join(reported, "\n"); !strings.Contains(text, "OTEL_EXPORTER_OTLP_TIMEOUT") || !strings.Contains(text, "unsupported sampler") || !strings.Contains(text, "OTEL_RESOURCE_ATTRIBUTES") || strings.Contains(text, "secret") {
		t.Errorf("reported %q", text)
	}
}
