package cli

import (
	"fmt"
	"os"
	"strconv"
	"syscall"

	"github.com/spf13/cobra"
)

// reloadBySignal reloads a sidecar without an admin listener, if systemd runs this command and so names the
// process. The sidecar cannot report the result, so the files are validated here.
func reloadBySignal(cmd *cobra.Command, from *source) error {
	pid, err := strconv.Atoi(os.Getenv("MAINPID"))
	if err != nil || pid <= 0 {
		return errAdminOff
	}
	if err := syscall.Kill(pid, syscall.SIGHUP); err != nil {
		return fmt.Errorf("send SIGHUP to process %d: %w", pid, err)
	}
	c, err := from.config()
	if err != nil {
		return err
	}
	return validate(cmd.Context(), cmd.OutOrStdout(), c, false)
}
