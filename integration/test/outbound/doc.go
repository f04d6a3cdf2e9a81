// Package outbound runs unchanged clients under `outrider run --`: curl, git, Python's requests and
// boto3, Go, Node and Java. They call https:// mocks, first to record and then with the mocks gone. The
// tests run in a network namespace that has only loopback, with their own /etc/hosts, and so need root.
package outbound
