package appenv

import (
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"outrider/sidecar/config"
)

//go:embed node/*.cjs
var nodeParts embed.FS

// NodeShim is the shell script that takes the place of `node` on the PATH, and keeps the module in NODE_OPTIONS.
//
//go:embed node/shim.sh
var NodeShim string

// ShimFile returns the path of the NodeShim for a module. Each finds the other by it.
func ShimFile(module string) string { return filepath.Join(module+".bin", "node") }

// WarningFile returns the path of the file to which a module appends its warnings, if that file exists.
func WarningFile(module string) string { return module + ".warnings" }

// ReportsDirectCall reports whether a warning of the module says that calls to a cluster bypass the sidecar.
// report in node/bypass.cjs writes that text.
func ReportsDirectCall(warning, cluster string) bool {
	return strings.Contains(warning, " (cluster "+cluster+") bypass the sidecar")
}

// NodeModule returns the source of the CommonJS module that sends Node's calls through the sidecar.
func NodeModule(c *config.Config) []byte {
	restricted := c.Outbound != nil && c.Outbound.Allow != nil
	settings, _ := json.Marshal(map[string]any{"clusters": clusterAddresses(c), "services": serviceNames(c), "restricted": restricted}) // texts, numbers and booleans never fail
	var parts []byte
	files, _ := nodeParts.ReadDir("node") // embedded files can always be read
	for _, file := range files {
		source, _ := nodeParts.ReadFile("node/" + file.Name())
		parts = fmt.Appendf(parts, "'./%s'(exports, require) {\n%s},\n", file.Name(), source)
	}
	return fmt.Appendf(nil, moduleFormat, settings, parts)
}

// moduleFormat joins the parts of the module, of which main.cjs runs first. Its sourceURL is not a file,
// which keeps the module out of the app's coverage reports.
const moduleFormat = `'use strict';
const sidecar = %s;
const isProgram = require.main === module;
const print = console.error; // before a test can mute it
const { appendFileSync, constants, readFileSync } = require('fs');
function warn(text) {
  print(text);
  try {
    const file = __filename + '.warnings', line = text + '\n';
    if (!readFileSync(file, 'utf8').includes(line)) appendFileSync(file, line, { flag: constants.O_WRONLY | constants.O_APPEND });
  } catch (_) {} // an app that runs elsewhere may not be allowed to write
}
const parts = {
%s};
const loaded = {};
function load(name) {
  if (!parts[name]) return require(name);
  if (!loaded[name]) parts[name](loaded[name] = {}, load);
  return loaded[name];
}
load('./main.cjs');
//# sourceURL=outrider:module
`

// clusterAddress is an address at which an app may call a cluster.
type clusterAddress struct {
	Name      string `json:"name"`
	Host      string `json:"host"`
	Port      uint16 `json:"port"`
	Intercept bool   `json:"intercept"` // the sidecar ends the TLS of a tunnel to it
}

// clusterAddresses returns the backends and the names of the clusters. It leaves out the app, and the
// services, whose names may lead to the sidecar's own listeners.
func clusterAddresses(c *config.Config) []clusterAddress {
	all := []clusterAddress{}
	for _, cluster := range c.Clusters {
		if cluster.Name == "app" || cluster.Discovered {
			continue
		}
		add := func(host string, port uint16) {
			host = strings.ToLower(host)
			switch i := slices.IndexFunc(all, func(a clusterAddress) bool { return a.Host == host && a.Port == port }); {
			case i < 0:
				all = append(all, clusterAddress{cluster.Name, host, port, cluster.Intercept})
			case all[i].Name != cluster.Name: // a backend of several clusters leads to none of them
				all[i].Intercept = false
			}
		}
		add(cluster.Name, 80)
		add(cluster.Name, 443)
		for _, b := range cluster.Backends {
			add(b.Host, b.Port)
			add(cluster.Name, b.Port)
		}
	}
	return all
}

// serviceNames returns the names of the services that the app calls.
func serviceNames(c *config.Config) []string {
	names := []string{}
	for _, cluster := range c.Clusters {
		if cluster.Discovered {
			names = append(names, cluster.Name)
		}
	}
	return names
}

// ShimPath returns PATH=value with the shim of a module first, and leaves the shim a link to the folder of
// the Node that it hides. It returns nothing if the shim cannot run, or if the PATH has no Node, which the
// shim must not pretend.
func ShimPath(module string, before []string) []string {
	path, shim := Lookup(before, "PATH"), ShimFile(module)
	folders := filepath.SplitList(path)
	first := slices.IndexFunc(folders, func(dir string) bool { return isExecutable(filepath.Join(dir, "node")) })
	if module == "" || first < 0 || strings.Contains(shim, ":") || !isExecutable(shim) || !isExecutable("/bin/sh") {
		return nil
	}
	if hidden, err := filepath.Abs(folders[first]); err == nil {
		_ = os.Symlink(hidden, module+".hidden") // it exists after a restart; without it, the shim searches the PATH
	}
	return []string{"PATH=" + filepath.Dir(shim) + string(filepath.ListSeparator) + path}
}

func isExecutable(path string) bool {
	_, err := exec.LookPath(path)
	return err == nil
}

const nodeVariable = "NODE_OPTIONS"

// nodeOptions puts the module before the options that were set, so that it also serves the calls of
// modules that those preload.
func nodeOptions(before, module string) string {
	if strings.ContainsAny(module, ` "`) {
		module = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(module) + `"`
	}
	option := "--require=" + module
	if strings.Contains(before+" ", option+" ") {
		return before
	}
	return strings.TrimSpace(option + " " + before)
}
