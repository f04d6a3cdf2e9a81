package routing

import (
	"os"
	"slices"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/config"
	"outrider/sidecar/internal/folder"
	"outrider/sidecar/rollout"
)

// warnOfServedFiles warns of each file of the script that a folder serves. It may hold a guard's keys, but may
// also be public, as a bundler's manifest is, so the folder is not refused.
func warnOfServedFiles(log logrus.FieldLogger, c *config.Config) {
	if !slices.ContainsFunc(c.Clusters, func(cluster config.Cluster) bool { return cluster.Folder != "" }) {
		return
	}
	for _, file := range scriptFiles(c) {
		for _, cluster := range c.Clusters {
			if f := (&folder.Folder{Dir: cluster.Folder, Links: cluster.Links}); f.Dir != "" && f.Exposes(file) {
				log.Warnf("clusters.%s.folder: clients can download %s, which belongs to the script and may hold keys; move it out of the folder, or give the script its own copy if it is public", cluster.Name, file)
			}
		}
	}
}

// scriptFiles returns the code, data and tests of the script and of the shadow script.
func scriptFiles(c *config.Config) (files []string) {
	settings := ScriptSettings(c)
	for _, script := range []string{c.Script.File, c.Script.Shadow.File} {
		settings.File = script
		subject, _ := rollout.Subject(settings) // the files are known after an error too
		files = append(files, subject.Files...)
	}
	slices.Sort(files)
	return slices.DeleteFunc(slices.Compact(files), func(file string) bool {
		info, err := os.Stat(file)
		return err != nil || info.IsDir()
	})
}
