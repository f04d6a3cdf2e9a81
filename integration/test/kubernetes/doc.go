// Package kubernetes tests the manifests and the Helm chart in integration/deploy against the types
// of the Kubernetes API and against the program. It is a separate module, so that the product
// depends neither on those types nor on Helm.
package kubernetes
