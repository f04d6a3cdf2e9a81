// Package doctor tests the doctor in real network namespaces and mounts: a sidecar that
// has lost its network, and a script that is mounted as a single file.
package doctor
