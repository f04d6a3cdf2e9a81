// Package compose contains the tests of docker-compose.yml: they build the real images,
// start the real containers, break them, and check every response meanwhile. make faults runs them
// one after the other on a quiet machine, and also checks how fast the sidecars react.
//
// All images are made of this system's programs, unless a variable names one: GO_IMAGE, IPTABLES_IMAGE to drop
// packets, SH_IMAGE for a shell, and REDIS_IMAGE, NGINX_IMAGE, NODE_IMAGE, PHP_IMAGE and PYTHON_IMAGE for the examples.
//
// The sample project's restarts, the guide on services, and the three forms of init run with the Docker Compose
// that make pinned-compose builds. The other tests use the installed one.
package compose
