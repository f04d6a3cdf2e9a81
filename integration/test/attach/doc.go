// Package attach tests the output of `outrider init --compose` with compose: with the
// loader of Docker Compose as a library, and with the command docker-compose. It is a
// separate module, so that the product does not depend on them.
package attach
