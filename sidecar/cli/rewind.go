package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"outrider/sidecar/admin"
)

func rewindCommand() *cobra.Command {
	var from source
	cmd := &cobra.Command{
		Use:   "rewind [CLUSTER...]",
		Short: "Play cassettes from the beginning, for the next test or run",
		Long: `Rewind the cassettes of these clusters, or all. Identical requests get their first
recorded response again, and what was just recorded is played instead of forwarded.

The files are complete when the command returns. Exit code 1 if one cannot be written,
or if a cluster has no cassette.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, clusters []string) error {
			return from.askOnce(cmd, func(ctx context.Context, running *admin.Client) error {
				s, err := running.Rewind(ctx, clusters...)
				if err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "rewound: %s\n", strings.Join(s.Clusters, ", "))
				return nil
			})
		},
	}
	from.registerWithAdmin(cmd)
	return cmd
}
