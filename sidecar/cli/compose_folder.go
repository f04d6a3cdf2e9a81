package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/goccy/go-yaml"

	"outrider/scripts"
	"outrider/sidecar/cli/compose"
	"outrider/sidecar/config"
)

// sidecarFolder holds the files for outrider/SERVICE. Those that exist and may have been edited are left
// as they are.
type sidecarFolder struct {
	path    string
	config  []byte
	keeps   bool // the existing outrider.yaml stays
	scripts []starterFile
}

func configOf(composeFile string, t compose.Target) string {
	return filepath.Join(filepath.Dir(composeFile), "outrider", t.Service, "outrider.yaml")
}

// keepsConfig reports whether a sidecar has a configuration that init must not replace.
func keepsConfig(file string) bool {
	text, err := os.ReadFile(file)
	return !errors.Is(err, fs.ErrNotExist) && !isUnedited(text)
}

// adminPorts returns the admin ports in the configurations that stay.
func adminPorts(composeFile string, targets []compose.Target) map[string]int {
	ports := map[string]int{}
	for _, t := range targets {
		if file := configOf(composeFile, t); keepsConfig(file) {
			_, text, _ := net.SplitHostPort(config.FindAdmin(config.Source{File: file}).Listen)
			if port, err := strconv.Atoi(text); err == nil && port > 0 {
				ports[t.Service] = port
			}
		}
	}
	return ports
}

func (a composeOptions) sidecarFolders(project composeProject, targets []compose.Target, override *compose.Override) ([]sidecarFolder, error) {
	var folders []sidecarFolder
	var errs []error
	for i, t := range targets {
		file := configOf(project.files[0], t)
		f := sidecarFolder{path: filepath.Dir(file), keeps: keepsConfig(file)}
		var err error
		if f.config, err = a.newConfig(file, t, override.Sidecars[i]); err != nil {
			return nil, err
		}
		if f.scripts, err = a.newScripts(); err != nil {
			return nil, err
		}
		if f.keeps {
			errs = append(errs, checkKept(file, override.Sidecars[i]))
		}
		folders = append(folders, f)
	}
	return folders, errors.Join(errs...)
}

func (a composeOptions) newConfig(file string, t compose.Target, s compose.Sidecar) ([]byte, error) {
	form := "beside"
	switch {
	case a.services:
		form = "service"
	case len(a.command) > 0:
		form = "inside"
	}
	page, err := template.ParseFS(starter, "starter/"+form+"/outrider.yaml")
	if err != nil {
		return nil, err
	}
	c, err := a.sidecarConfig(file)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = page.Execute(&text, map[string]any{"Service": t.Service, "Port": t.Port, "In": compose.In, "Out": compose.Out, "Sidecar": s, "Outbound": c.Outbound != nil})
	return text.Bytes(), err
}

func (a composeOptions) newScripts() ([]starterFile, error) {
	form := "starter/beside/"
	if a.services {
		form = "starter/service/"
	}
	var files []starterFile
	for _, from := range []string{form + "route.js", form + "route.test.yaml", "starter/jsconfig.json"} {
		content, err := starter.ReadFile(from)
		if err != nil {
			return nil, err
		}
		files = append(files, starterFile{"scripts/" + filepath.Base(from), content})
	}
	guide, err := scripts.Files.ReadFile("README.md")
	return append(files, starterFile{"scripts/outrider.d.ts", scripts.Types}, starterFile{"scripts/README.md", guide}), err
}

// checkKept returns an error if a configuration that stays does not fit the override file. The names in
// extra_hosts would lead nowhere, or to the wrong service. The port of a call is the user's choice.
func checkKept(file string, s compose.Sidecar) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var kept struct{ Service map[string]any }
	_ = yaml.Unmarshal(text, &kept) // validate reports the faults of the file
	const orMove = "or move the file away to get a new one"
	switch {
	case kept.Service == nil && s.Name != "":
		return fmt.Errorf("%s is not changed, and has no key service; move it away to get a new one, and copy your edits into that", file)
	case kept.Service["name"] != s.Name && s.Name != "":
		return fmt.Errorf("%s is not changed, but the other services call it %s; write that as service.name, %s", file, s.Name, orMove)
	}
	calls, _ := kept.Service["calls"].(map[string]any)
	var missing []string
	for _, call := range s.Calls {
		if !strings.HasPrefix(fmt.Sprint(calls[call.Name]), call.Address.Addr().String()+":") {
			missing = append(missing, fmt.Sprintf("%s: %q", call.Name, call.Address))
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("%s is not changed, but service.calls needs { %s }; write that, %s", file, strings.Join(missing, ", "), orMove)
	}
	return nil
}

func (f sidecarFolder) write(out io.Writer) error {
	if f.keeps {
		return writeAll(out, f.path, slices.Insert(f.scripts, 0, starterFile{"outrider.yaml", f.config}), false)
	}
	if err := writeGenerated(out, filepath.Join(f.path, "outrider.yaml"), f.config); err != nil {
		return err
	}
	return writeAll(out, f.path, f.scripts, false)
}
