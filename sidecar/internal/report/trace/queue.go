package trace

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"
)

// queue admits spans to the SDK's batch processor. That alone would limit only their number, although clients
// choose their size, and would drop the others in silence.
type queue struct {
	sdk.SpanProcessor

	mu                   sync.Mutex // guards the fields below
	freeSpans, freeBytes int
	dropped              int // since the last export
}

// Sizes in bytes, as sizeOf counts them.
const (
	averageSpan = 2 * maxValue
	largestSpan = 8 * maxValue
	maxExport   = 1 << 20 // a gRPC server accepts 4 MiB by default
)

// newQueue returns a queue with the settings of the OTEL_BSP_* variables.
func newQueue(exporter sdk.SpanExporter, o *Options) *queue {
	const mostSpans = 1 << 20 // the SDK allocates their slots at once
	waiting := o.number("OTEL_BSP_MAX_QUEUE_SIZE", sdk.DefaultMaxQueueSize, 1, mostSpans)
	batch := min(waiting, o.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", sdk.DefaultMaxExportBatchSize, 1, mostSpans))
	delay := o.number("OTEL_BSP_SCHEDULE_DELAY", sdk.DefaultScheduleDelay, 1, math.MaxInt32)
	timeout := o.number("OTEL_BSP_EXPORT_TIMEOUT", sdk.DefaultExportTimeout, 0, math.MaxInt32)

	// A whole batch has to fit, or large spans would keep others out until the delay is over.
	q := &queue{freeSpans: waiting + batch, freeBytes: max(waiting*averageSpan, batch*largestSpan)}
	q.SpanProcessor = sdk.NewBatchSpanProcessor(&queueExporter{exporter, q, o.Warn},
		sdk.WithMaxQueueSize(q.freeSpans), sdk.WithMaxExportBatchSize(batch),
		sdk.WithBatchTimeout(time.Duration(delay)*time.Millisecond), sdk.WithExportTimeout(time.Duration(timeout)*time.Millisecond))
	return q
}

// number returns the value of a variable within its range, and reports one that it cannot use.
func (o *Options) number(name string, usual, least, most int) int {
	text := strings.TrimSpace(o.Env(name))
	n, err := strconv.Atoi(text)
	used := usual
	if err == nil && n >= 0 {
		used = min(max(n, least), most)
	}
	if text != "" && used != n {
		o.Report(fmt.Errorf("%s is %q, so %d is used: write a whole number from %d to %d", name, text, used, least, most))
	}
	return used
}

// OnEnd implements the SDK's SpanProcessor.
func (q *queue) OnEnd(s sdk.ReadOnlySpan) {
	if q.reserve(sizeOf(s)) {
		q.SpanProcessor.OnEnd(s)
	}
}

// sizeOf returns the bytes of the texts in a span.
func sizeOf(s sdk.ReadOnlySpan) int {
	size := len(s.Status().Description) + len(s.SpanContext().TraceState().String())
	for _, a := range s.Attributes() {
		size += len(a.Key) + len(a.Value.AsString())
	}
	return size
}

func (q *queue) reserve(size int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.freeSpans == 0 || q.freeBytes <= 0 {
		q.dropped++
		return false
	}
	q.freeSpans, q.freeBytes = q.freeSpans-1, q.freeBytes-size
	return true
}

// release frees the room of exported spans. It returns an error if others were dropped since its last call.
func (q *queue) release(spans, size int) (err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.dropped > 0 {
		err = fmt.Errorf("%d spans were dropped because the queue was full; sample fewer, or raise OTEL_BSP_MAX_QUEUE_SIZE", q.dropped)
	}
	q.freeSpans, q.freeBytes, q.dropped = q.freeSpans+spans, q.freeBytes+size, 0
	return err
}

// queueExporter sends the batches of a queue in parts that a collector accepts, and reports what is lost.
type queueExporter struct {
	sdk.SpanExporter
	queue *queue
	warn  func(error)
}

// ExportSpans implements the SDK's SpanExporter.
func (e *queueExporter) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	for len(spans) > 0 {
		n, size := 0, 0
		for ; n < len(spans) && size < maxExport; n++ {
			size += sizeOf(spans[n])
		}
		err := e.SpanExporter.ExportSpans(ctx, spans[:n])
		if err != nil && !strings.Contains(err.Error(), "partial success") { // that has its own count, and an internal type
			err = fmt.Errorf("%d spans were dropped: %w", n, err)
		}
		clear(spans[:n]) // the processor would hold them until the last part is sent
		if err = errors.Join(err, e.queue.release(n, size)); err != nil {
			e.warn(err)
		}
		spans = spans[n:]
	}
	return nil // the errors were reported
}
