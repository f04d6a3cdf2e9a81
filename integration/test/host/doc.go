// Package host tests the Debian package and the output of init on a whole host, with systemd, Docker and Podman.
//
// The test binary boots an emulated Debian 13 without a network device, and runs itself inside it as root.
// The tests share that machine, so they run one at a time and remove what they install. Run them with make host.
package host
