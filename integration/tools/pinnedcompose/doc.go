// Package pinnedcompose pins the Docker Compose that `make pinned-compose` builds for the tests. It is a separate
// module, so that Compose and Outrider each keep the versions of their own dependencies.
package pinnedcompose
