// Package doctor tests the doctor in real network namespaces and mounts: a sidecar that
// has lost its network, and a script that is mounted as a single file. It also tests how the sidecar
// reaches an app through the address of such a namespace, what it does where addresses are missing, and which
// connections capture redirects.
package doctor
