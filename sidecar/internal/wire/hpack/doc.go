// Package hpack compresses the fields of HTTP/2 (RFC 7541). A decoded field is a line of
// HTTP/1.1, because the proxy parses, routes and forwards such lines: a field from the table
// costs one copy. Neither direction allocates.
package hpack
