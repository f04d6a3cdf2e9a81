package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"outrider/sidecar/admin"
)

func tokenCommand() *cobra.Command {
	var from source
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Print the admin token of a running sidecar",
		Long: `Print the token that the admin listener of a running sidecar accepts, for requests such as

  curl -H "Authorization: Bearer $(outrider token)" 127.0.0.1:6189/requests

It is the content of admin.token_file. If that is not set or does not work, it is the
token that the sidecar has generated.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return from.ask(cmd.Context(), func(ctx context.Context, running *admin.Client) error {
				if _, err := running.Status(ctx); err != nil {
					return err
				}
				if running.Token == "" {
					return errNoToken
				}
				_, err := fmt.Fprintln(cmd.OutOrStdout(), running.Token)
				return err
			})
		},
	}
	from.registerWithAdmin(cmd)
	return cmd
}
