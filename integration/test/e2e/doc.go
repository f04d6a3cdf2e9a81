// Package e2e tests the built program through its files, ports and signals. It needs only Go.
package e2e
