// Package systemd tests the units in integration/deploy/systemd, and restarts the program
// behind a socket that stays open.
package systemd
