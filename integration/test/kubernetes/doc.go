// Package kubernetes tests the manifests in integration/deploy/kubernetes against the types
// of the Kubernetes API and against the program. It is a separate module, so that the
// product does not depend on those types.
package kubernetes
