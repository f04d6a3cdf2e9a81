package cli

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/sirupsen/logrus"

	"outrider/sidecar/app"
)

// passedSockets returns the sockets that systemd opened for this process
// (sd_listen_fds(3)), by name.
func passedSockets() (app.Sockets, error) {
	sockets := make(app.Sockets)
	for _, file := range activation.Files(true) {
		if sockets[file.Name()] != nil {
			return nil, fmt.Errorf("systemd passed two sockets named %q, but a listener can have only one; change one FileDescriptorName=", file.Name())
		}
		sockets[file.Name()] = file
	}
	return sockets, nil
}

// notifySystemd reports the state of the sidecar to the service manager (sd_notify(3)), if
// there is one.
func notifySystemd(s app.Stage, log logrus.FieldLogger) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return
	}
	state := daemon.SdNotifyReady
	switch s {
	case app.Reloading:
		state = strings.TrimSpace(daemon.SdNotifyReloading + "\n" + daemon.SdNotifyMonotonicUsec())
	case app.Stopping:
		state = daemon.SdNotifyStopping
	case app.Serving:
	}
	if _, err := daemon.SdNotify(false, state); err != nil {
		log.WithError(err).Warn("the sidecar's state could not be reported to systemd")
	}
}

// feedWatchdog tells the service manager regularly that the process works, if the unit sets
// WatchdogSec (sd_watchdog_enabled(3)). It ends with ctx.
func feedWatchdog(ctx context.Context, a *app.App, log logrus.FieldLogger) {
	limit, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.WithError(err).Warn("systemd watchdog notifications are disabled")
	}
	if err != nil || limit <= 0 {
		return
	}
	ticker := time.NewTicker(limit / 2)
	defer ticker.Stop()
	for {
		_ = a.Status() // does not return if the sidecar hangs
		if _, err := daemon.SdNotify(false, daemon.SdNotifyWatchdog); err != nil {
			log.WithError(err).Warn("the systemd watchdog could not be notified")
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}
