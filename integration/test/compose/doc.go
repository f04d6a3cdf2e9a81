// Package compose contains the tests of docker-compose.yml: they build the real images,
// start the real containers, break them, and check every response meanwhile.
package compose
