package cli

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"outrider/sidecar/admin"
)

// adoptLimit ends the wait for a sidecar that accepts connections and does not respond.
const adoptLimit = 5 * time.Second

// adopt adds the flags and the app with which a sidecar was started that runs with the same
// configuration file, so that a command judges the file as that sidecar does. It returns their names.
func (s *source) adopt(ctx context.Context) []string {
	file, err := os.Stat(s.adminAccess().File)
	if err != nil {
		return nil
	}
	running := s.runningConfig(ctx)
	if its, err := os.Stat(fileOf(running.Config)); err != nil || !os.SameFile(file, its) {
		return nil
	}
	return s.adoptFrom(running)
}

// runningConfig returns the configuration of the running sidecar; an empty one if there is none.
func (s *source) runningConfig(ctx context.Context) (running admin.ConfigText) {
	ctx, cancel := context.WithTimeout(ctx, adoptLimit)
	defer cancel()
	_ = s.ask(ctx, func(ctx context.Context, sidecar *admin.Client) (err error) {
		running, err = sidecar.Config(ctx)
		return err
	})
	return running
}

// adoptFrom is like adopt for any sidecar. Flags that were given stay.
func (s *source) adoptFrom(running admin.ConfigText) (adopted []string) {
	for _, setting := range running.Settings {
		byFlag := strings.HasPrefix(setting.Place, "--") || strings.HasPrefix(setting.Place, "OUTRIDER_APP")
		switch setting.Key {
		case "app.command[0]":
			if byFlag {
				s.command, adopted = []string{setting.Value}, append(adopted, "the app's command")
			}
		case "app.address":
			setting.Key = "app"
			_, text, _ := net.SplitHostPort(setting.Value)
			if port, err := strconv.ParseUint(text, 10, 16); err == nil {
				s.freePort = func([]uint16) (uint16, error) { return uint16(port), nil }
			}
		case "script.file":
			byFlag = byFlag || lacksScriptVariable(setting.Place)
			if !filepath.IsAbs(setting.Value) {
				setting.Value = filepath.Join(running.Config.Directory, setting.Value)
			}
		}
		for key, value := range s.flags {
			if byFlag && keyOf(key) == setting.Key && *value == "" {
				*value, adopted = setting.Value, append(adopted, "--"+flagName(key))
			}
		}
	}
	return adopted
}

// lacksScriptVariable reports whether a sidecar got its script from a variable, and this command has no such
// variable. The script would then count as unused.
func lacksScriptVariable(place string) bool {
	const prefix = "OUTRIDER_SCRIPT"
	return strings.HasPrefix(place, prefix) && os.Getenv(prefix) == "" && os.Getenv(prefix+"__FILE") == ""
}
