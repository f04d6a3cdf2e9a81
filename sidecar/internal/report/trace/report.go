package trace

import (
	"fmt"
	"strings"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
)

// reportTo passes the messages of the SDK to report. By default it writes them to standard error
// itself, which may block. The SDK has one destination for the process.
func reportTo(report func(error)) {
	otel.SetLogger(logr.New(sink(report)))
	otel.SetErrorHandler(otel.ErrorHandlerFunc(report))
}

// sink implements logr.LogSink.
type sink func(error)

const warnLevel = 1 // of the SDK; higher levels are for debugging

func (sink) Init(logr.RuntimeInfo) {}

func (sink) Enabled(level int) bool { return level <= warnLevel }

func (s sink) Info(_ int, message string, values ...any) {
	s(fmt.Errorf("%s%s", message, describe(values)))
}

func (s sink) Error(err error, message string, values ...any) {
	if message == "parse url" {
		return // endpointFrom has checked the endpoint that applies, which may be host:port
	}
	s(fmt.Errorf("%s: %w%s", message, err, describe(values)))
}

func (s sink) WithValues(...any) logr.LogSink { return s }

func (s sink) WithName(string) logr.LogSink { return s }

// describe returns pairs of names and values as text.
func describe(values []any) string {
	var text strings.Builder
	for i := 0; i+1 < len(values); i += 2 {
		fmt.Fprintf(&text, ", %v: %v", values[i], values[i+1])
	}
	return text.String()
}
