package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// warnIgnored warns of each of the named flags that was given. where completes "--FLAG has no effect".
// Such a flag is no error, because programs may pass the same flags to several commands.
func warnIgnored(cmd *cobra.Command, where string, names ...string) {
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: --%s has no effect %s\n", name, where)
		}
	}
}

// warnIgnoredExcept is like warnIgnored for all flags but the named ones and those that find the sidecar.
// Hidden flags already have a warning.
func warnIgnoredExcept(cmd *cobra.Command, where string, used ...string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "config" && f.Name != "admin" && !slices.Contains(used, f.Name) {
			warnIgnored(cmd, where, f.Name)
		}
	})
}

// hideKeyFlags hides the flags of `run` but the used ones, and has the command warn of them.
func hideKeyFlags(cmd *cobra.Command, used []string) {
	for key := range keyFlags() {
		cmd.Flag(flagName(key)).Hidden = !slices.Contains(used, flagName(key))
	}
	cmd.PreRun = func(cmd *cobra.Command, _ []string) {
		cmd.Flags().Visit(func(f *pflag.Flag) {
			if f.Hidden {
				warnIgnored(cmd, fmt.Sprintf("on `%s`; %s", cmd.CommandPath(), adviceFor(cmd, f.Name)), f.Name)
			}
		})
	}
}

// adviceFor tells how to get what a user probably expects from a flag of `run` on another command.
func adviceFor(cmd *cobra.Command, flag string) string {
	switch asksSidecar := cmd.Flag("admin") != nil; {
	case asksSidecar && flag == "script":
		return "to activate another script, copy it over the sidecar's script, or change script.file in its configuration"
	case asksSidecar && (flag == "app" || flag == "listen"):
		return "to choose a sidecar, use --admin HOST:PORT"
	}
	return "it is a flag of `outrider run`"
}
