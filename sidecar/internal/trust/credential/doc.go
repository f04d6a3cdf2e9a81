// Package credential loads certificates, private keys and CA certificates for TLS from files, and
// reloads them when they change. Invalid files never replace valid ones.
package credential
