package cli

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"outrider/sidecar/admin"
	"outrider/sidecar/config"
)

// routingConfig rebuilds the part of a running sidecar's configuration that decides where
// requests go: the clusters with their backends, and the settings of the script. The flags
// replace its keys. Variables for ctx.env are not known.
func routingConfig(active admin.ConfigText, flags []config.Flag) (*config.Config, error) {
	var set []config.Flag
	for _, s := range active.Settings {
		if value, known := routingSetting(s, active.Config.Directory); known {
			set = append(set, config.Flag{Name: "the running sidecar's " + s.Key, Key: s.Key, Value: value})
		}
	}
	text, err := json.MarshalIndent(map[string]any{"clusters": clustersIn(active.Settings)}, "", " ") // JSON is YAML
	if err != nil {
		return nil, err
	}
	return config.Load(config.Source{Env: []string{"OUTRIDER_CONFIG=" + string(text)}, Flags: slices.Concat(set, flags), Hostname: "outrider"})
}

// routingSetting returns the value of a key outside of clusters that matters for routing, with
// paths that do not depend on the working directory.
func routingSetting(s admin.Setting, directory string) (value string, known bool) {
	switch s.Key {
	case "app", "app.address", "default_cluster", "script.timeout", "script.on_error", "script.allow.backtracking":
		return s.Value, s.Value != ""
	case "script.guard": // true is the default, and if it were written, it would refuse an on_error
		return s.Value, strings.EqualFold(s.Value, "false")
	case "script.file", "script.data":
		if s.Value == "" || filepath.IsAbs(s.Value) {
			return s.Value, s.Value != ""
		}
		return filepath.Join(directory, s.Value), true
	}
	return "", false
}

// backendKey matches the keys of backends: clusters.NAME.backends[0], with .address or .weight
// if they are written on their own.
var backendKey = regexp.MustCompile(`^clusters\.(.+)\.backends(?:\[(\d+)\](?:\.(address|weight))?)?$`)

// clustersIn returns the clusters with their backends.
func clustersIn(settings []admin.Setting) map[string]any {
	clusters := make(map[string]any)
	for _, s := range settings {
		key := backendKey.FindStringSubmatch(s.Key)
		if key == nil {
			continue
		}
		cluster, known := clusters[key[1]].(map[string]any)
		if !known {
			cluster = map[string]any{"backends": []any{}}
			clusters[key[1]] = cluster
		}
		backends := cluster["backends"].([]any)
		if key[3] != "weight" {
			for address := range strings.SplitSeq(s.Value, ",") {
				backends = append(backends, map[string]any{"address": strings.TrimSpace(address)})
			}
		} else if weight, err := strconv.Atoi(s.Value); err == nil && len(backends) > 0 {
			backends[len(backends)-1].(map[string]any)["weight"] = weight
		}
		cluster["backends"] = backends
	}
	return clusters
}
