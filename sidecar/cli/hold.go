package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"outrider/sidecar/process"
)

func holdCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "hold",
		Short: "Own the network that app and sidecar share, and do nothing else",
		Long: `Wait for SIGTERM or Ctrl-C, then exit with 0 at once. When the container that owns
a shared network restarts, the containers that joined it lose their network for
good. Give the network to a container that never restarts: app and sidecar join it
(in compose: network_mode: "service:NAME"), and each can be restarted alone. As
PID 1 of a container it also reaps orphaned processes.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			fmt.Fprintln(cmd.OutOrStdout(), "holding until SIGTERM")
			process.ReapOrphans(cmd.Context())
			return nil
		},
	}
}
