package cli

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/spf13/cobra"

	"outrider/sidecar/admin"
)

// reloadBySignal sends SIGHUP to a sidecar. A signal has no result, so it then asks the sidecar for the same
// kind of reload. Without an admin listener, it can only validate the files.
func reloadBySignal(cmd *cobra.Command, from *source, pid int) error {
	if pid <= 0 { // kill would signal a whole group of processes
		return fmt.Errorf("--pid %d is not a process id", pid)
	}
	if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
		return fmt.Errorf("send SIGHUP to process %d: %w", pid, err)
	}
	err := from.ask(cmd.Context(), func(ctx context.Context, running *admin.Client) error {
		if err := running.Refresh(ctx); err != nil {
			return err
		}
		now, err := running.Status(ctx)
		if err == nil && now.Config.LastReloadError != "" {
			return errors.New("the script was not changed: " + now.Config.LastReloadError)
		}
		return err
	})
	if !errors.Is(err, errAdminOff) {
		return err
	}
	c, err := from.config()
	if err != nil {
		return err
	}
	return validate(cmd.Context(), cmd.OutOrStdout(), c, false)
}
