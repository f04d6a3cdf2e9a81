// Package prometheus tests the alert rules in integration/deploy/prometheus and the metrics
// of a sidecar with promtool.
package prometheus
