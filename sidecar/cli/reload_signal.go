package cli

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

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
	now, err := awaitRefresh(cmd.Context(), from)
	printWarnings(cmd.OutOrStdout(), "", now.Script)
	if err == nil && now.Config.LastReloadError != "" {
		return errors.New("the script was not changed: " + now.Config.LastReloadError)
	}
	if !errors.Is(err, errAdminOff) {
		return err
	}
	c, err := from.config()
	if err != nil {
		return err
	}
	if err := c.CheckDates(nil); err != nil {
		fmt.Fprintf(cmd.OutOrStdout(), "warning: the sidecar refuses this reload unless it already uses these paths:\n%v\n", err)
	}
	return validate(cmd.Context(), cmd.OutOrStdout(), c, false)
}

const (
	refreshTimeout  = 10 * time.Second // after which no further attempt begins
	refreshInterval = 250 * time.Millisecond
)

// awaitRefresh repeats refreshOnce until it has a result, because the reload that the signal has started may
// open, move or close the admin listener, or replace its token.
func awaitRefresh(ctx context.Context, from *source) (admin.Status, error) {
	deadline := time.Now().Add(refreshTimeout)
	for {
		now, err := refreshOnce(ctx, from)
		if err == nil || errors.Is(err, admin.ErrRefused) || errors.Is(err, errAdminOff) || time.Now().After(deadline) {
			return now, err
		}
		select {
		case <-ctx.Done():
			return now, err
		case <-time.After(refreshInterval):
		}
	}
}

// refreshOnce has the sidecar read its files, and returns its status afterwards. It prefers the address and
// token that the sidecar has published, because those in the files apply only if it accepts them.
func refreshOnce(ctx context.Context, from *source) (now admin.Status, err error) {
	ask := from.ask
	if same := from.findSame(runningSidecars(ctx, "")); same != nil {
		ask = same.target().ask
	}
	err = ask(ctx, func(ctx context.Context, running *admin.Client) (err error) {
		if err = running.Refresh(ctx); err == nil {
			now, err = running.Status(ctx)
		}
		return err
	})
	return now, err
}
