//go:build linux && integration

package doctor_test

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"outrider/integration/testkit/poll"
)

// The app routes for a client, as a VPN server does. It knows no way to the other host, and says so.
func TestTheRedirectLeavesConnectionsToOtherHostsAlone(t *testing.T) {
	app := newNamespace(t)
	client := namespace{t: t, name: app.name + "-client"}
	app.ip("netns", "add", client.name)
	t.Cleanup(func() { _ = exec.Command("ip", "netns", "delete", client.name).Run() })
	app.ip("link", "set", app.link, "netns", client.name)
	app.ip("-n", client.name, "address", "add", "198.18.77.1/30", "dev", app.link)
	app.ip("-n", client.name, "link", "set", app.link, "up")
	app.ip("-n", client.name, "route", "add", "default", "via", "198.18.77.2")
	if err := app.inside(func() error { return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0o600) }); err != nil {
		t.Fatal(err)
	}
	app.serve("0.0.0.0:6185")
	start(t, app.command(t.TempDir(), "hold", "--redirect", "8000:6185"))
	poll.UntilNil(t, func() error { _, err := client.get("198.18.77.2:8000"); return err })
	if got, err := client.get("198.18.78.1:8000"); !errors.Is(err, syscall.ENETUNREACH) {
		t.Errorf("a connection to another host gets %q, %v", got, err)
	}
}
