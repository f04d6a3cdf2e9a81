//go:build integration && linux

package host

import (
	"strings"
	"testing"
)

const (
	restartService = "systemctl restart outrider"
	withLogFile    = "log: { access: { mode: all, file: /var/log/outrider/access.log } }\n"
)

func TestSystemdOnANewHost(t *testing.T) {
	startBackend(t)
	installService(t, newPackage, withBackend)
	run := func(name, configuration string, test func(t *testing.T)) {
		t.Run(name, func(t *testing.T) {
			configure(t, configuration)
			sh(t, restartService)
			test(t)
		})
	}

	run("a loopback listener keeps other hosts out", withBackend+"listen: 127.0.0.1:6188", func(t *testing.T) {
		expectOrder(t, localURL)
		expectOrder(t, "http://[::1]:6188")
		if order(publicURL) == nil {
			t.Fatal("another host is served")
		}
		awaitJournal(t, "write the address as :6188")
		configure(t, withBackend)
		sh(t, "systemctl reload outrider")
		expectOrder(t, publicURL)
	})
	run("restarts fail no request to the app", withOwnApp, func(t *testing.T) {
		underLoad(t, restartService, restartService, restartService)
	})
	run("uploads are buffered on the disk", withBackend, func(t *testing.T) {
		if kind := sh(t, "stat -f -c %T /proc/$(systemctl show -P MainPID outrider)/root/var/tmp"); kind == "tmpfs" {
			t.Error("/var/tmp is in memory")
		}
	})
	run("the access log can be rotated", withBackend+withLogFile, expectRestartAfterRotation)
	run("standard output is the journal", withBackend+"log: { access: { mode: all, file: /dev/stdout } }", func(t *testing.T) {
		expectOrder(t, localURL+"/for-the-journal")
		awaitJournal(t, "/for-the-journal")
	})
	run("port 443 needs a socket unit", withBackend, func(t *testing.T) {
		configure(t, withBackend+"listen: [{ name: main, address: ':6188' }, { name: https, address: ':443' }]")
		if said, _ := try("outrider reload"); !strings.Contains(said, "socket unit") || strings.Contains(said, "stop the process") {
			t.Errorf("reload says: %s", said)
		}
	})
	t.Run("a unit without private folders logs no error", func(t *testing.T) {
		configure(t, withBackend)
		write(t, "/etc/systemd/system/outrider.service.d/override.conf", "[Service]\nUser=dev\nDynamicUser=no\n")
		sh(t, "systemctl daemon-reload; "+restartService)
		awaitJournal(t, "serving requests")
		if text := journal(t); strings.Contains(text, "No such file") {
			t.Error(text)
		}
		sh(t, "systemctl revert outrider")
	})
	run("an address may arrive late", withBackend, func(t *testing.T) {
		editSocket(t, "ListenStream=192.0.2.3:6188")
		sh(t, "ip address add 192.0.2.3/24 dev eth0")
		expectOrder(t, "http://192.0.2.3:6188")
	})
	t.Run("a service has the socket of the guide", func(t *testing.T) {
		configure(t, "app: 127.0.0.1:8080\nservice: { name: shop, calls: { shop: '127.0.0.1:7000' } }\ngossip: { secret_file: /etc/outrider/gossip.key }")
		sh(t, "outrider keygen >/etc/outrider/gossip.key")
		editSocket(t, "ListenStream=6192\nFileDescriptorName=service")
		expectOrder(t, "http://127.0.0.1:7000")
	})
}

func TestSystemdUpgradeFailsNoRequestAndRepairsTheFolders(t *testing.T) {
	installService(t, oldPackage, withOwnApp+withLogFile)
	sh(t, `cd /var/lib/outrider
install -d -o nobody /srv/outside; install -o nobody /dev/null /srv/outside/file; ln -s /srv/outside link; chown -h nobody link
install -o nobody /dev/null state; install -o dev /dev/null backup`)
	sh(t, "chown nobody: /var/lib/outrider/ /var/log/outrider/") // as a unit without the repair leaves them

	underLoad(t, "dpkg --install --force-confold "+newPackage)

	for path, want := range map[string]string{"state": "outrider", "backup": "dev", "link/": "nobody", "link/file": "nobody"} {
		if owner := sh(t, "stat -c %U /var/lib/outrider/"+path); owner != want {
			t.Errorf("%s belongs to %s, want %s", path, owner, want)
		}
	}
	expectRestartAfterRotation(t)
}

func expectRestartAfterRotation(t *testing.T) {
	write(t, "/tmp/logrotate.conf", "/var/log/outrider/access.log {\nrotate 1\ncreate 0640 outrider outrider\n}\n")
	sh(t, "logrotate --force /tmp/logrotate.conf; "+restartService)
	expectOrder(t, localURL+"/after-rotation")
	sh(t, "systemctl stop outrider; grep /after-rotation /var/log/outrider/access.log")
}

// editSocket replaces the port of the socket unit, and restarts both units.
func editSocket(t *testing.T, lines string) {
	write(t, "/etc/systemd/system/outrider.socket.d/override.conf", "[Socket]\nListenStream=\n"+lines+"\n")
	sh(t, "systemctl daemon-reload; systemctl restart outrider.socket outrider.service")
}
