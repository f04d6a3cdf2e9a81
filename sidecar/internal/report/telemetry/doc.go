// Package telemetry provides metrics for Prometheus and writes the access log.
//
// Both receive each finished request on the goroutine that served it, so they take no lock and
// allocate nothing: [Metrics.Count] increments atomic counters, and [AccessLog.Write] encodes a
// line into a ring buffer that one goroutine writes out. The package does not depend on the
// proxy, whose counters it gets as a [State].
package telemetry
