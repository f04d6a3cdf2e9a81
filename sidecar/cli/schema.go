package cli

import (
	"github.com/spf13/cobra"

	"outrider/scripting/cases"
	"outrider/sidecar/config"
)

func schemaCommand() *cobra.Command {
	var tests bool
	cmd := &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema for the configuration or for test tables",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			text := config.Schema()
			if tests {
				text = cases.Schema()
			}
			_, err := cmd.OutOrStdout().Write(text)
			return err
		},
	}
	cmd.Flags().BoolVar(&tests, "tests", false, "the schema of test tables (route.test.yaml)")
	return cmd
}
