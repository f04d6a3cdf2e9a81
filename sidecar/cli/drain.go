package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"outrider/sidecar/admin"
)

func drainCommand() *cobra.Command {
	var from source
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "drain",
		Short: "Move clients and peers away from this sidecar's app",
		Long: `Clients of the app are asked to close their connections, and after two seconds idle ones
are closed. With gossip, the peers stop sending new requests to the app's address, unless no
other backend is left. Requests that still arrive are served.

` + "`outrider undrain`" + ` ends the drain, and so does stopping the sidecar. With --wait, the
command waits that long before it returns; give it 3s or more before the app is stopped.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return from.askOnce(cmd, func(ctx context.Context, running *admin.Client) error {
				s, err := running.Drain(ctx, false)
				if err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "draining: %d peers notified\nthe app's clients are asked to close their connections\n", s.Peers)
				return pause(cmd.Context(), wait)
			})
		},
	}
	from.registerWithAdmin(cmd)
	cmd.Flags().DurationVar(&wait, "wait", 0, "wait this long before returning")
	return cmd
}

// pause waits for d. It returns an error if ctx is done before.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func undrainCommand() *cobra.Command {
	var from source
	cmd := &cobra.Command{
		Use:   "undrain",
		Short: "End a drain",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return from.askOnce(cmd, func(ctx context.Context, running *admin.Client) error {
				s, err := running.Drain(ctx, true)
				if err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "no longer draining: %d peers notified\n", s.Peers)
				return nil
			})
		},
	}
	from.registerWithAdmin(cmd)
	return cmd
}
