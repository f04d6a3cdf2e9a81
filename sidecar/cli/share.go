package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"outrider/sidecar/internal/host/statedir"
)

func shareCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "share FOLDER",
		Short: "Let every user keep a state_dir in the volumes below a directory",
		Long: `Make each subdirectory of FOLDER writable for all users, as /tmp is. A new volume belongs
to root, but a sidecar in the app's container runs as the app's user. Mount the volumes
below FOLDER and run this command as root; each sidecar then writes state_dir: VOLUME/*.`,
		Example: "  outrider share /volumes",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			shared, err := statedir.Share(args[0])
			for _, dir := range shared {
				fmt.Fprintf(cmd.OutOrStdout(), "%s is writable for all users\n", dir)
			}
			return err
		},
	}
}
