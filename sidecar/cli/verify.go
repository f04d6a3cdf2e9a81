package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"outrider/sidecar/admin"
	"outrider/sidecar/cli/terminal"
)

func verifyCommand() *cobra.Command {
	var from source
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check after your tests that the script has decided their requests",
		Long: `Your app's tests can pass although the script is broken: an edit may have been refused, or
an earlier version or script.on_error may have served the requests. Run this after them.

The exit code is 0 only if the script, data and configuration in the files are active, and
that version has decided at least one request and failed on none. The count begins when the
version becomes active, and leaves out health checks. The command changes nothing.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var v admin.Verification
			err := from.ask(cmd.Context(), func(ctx context.Context, running *admin.Client) (err error) {
				v, err = running.Verify(ctx)
				return err
			})
			if err != nil {
				return err
			}
			return reportVerification(cmd, v, asJSON)
		},
	}
	from.registerWithAdmin(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

// reportVerification prints the result, and returns the reasons of a failure as an error.
func reportVerification(cmd *cobra.Command, v admin.Verification, asJSON bool) (err error) {
	for _, warning := range v.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", printableLines(warning))
	}
	if !v.OK {
		err = errors.New(printableLines(strings.Join(v.Reasons, "\n")))
	}
	if asJSON {
		return errors.Join(err, printJSON(cmd.OutOrStdout(), v))
	}
	if v.OK {
		fmt.Fprintf(cmd.OutOrStdout(), "script %s (%s) has decided %s, and failed on none\n", v.Version, terminal.Printable(v.File), count(int(v.Requests), "request"))
	}
	return err
}

// printableLines escapes control characters, which a client may have put into the error of a script.
func printableLines(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = terminal.Printable(line)
	}
	return strings.Join(lines, "\n")
}
