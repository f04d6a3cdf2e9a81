// Package cluster applies the manifests in integration/deploy/kubernetes to a real Kubernetes, and
// changes them under load: no request may fail. README.md says how to run it.
package cluster
