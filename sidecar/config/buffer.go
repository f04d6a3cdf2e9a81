package config

import (
	"fmt"
	"slices"
)

// maxScriptBody is the largest value of script.body, in bytes.
const maxScriptBody = 64 << 20

// bufferedClusters warns where `buffer` does less than the configuration suggests.
func (u *validator) bufferedClusters() {
	u.diskBuffers()
	for _, c := range u.c.Clusters {
		if !c.Buffer {
			continue
		}
		path := join("clusters", c.Name) + ".buffer"
		if c.OnlyTCP {
			u.r.warnings = append(u.r.warnings, path+": connections of a TCP listener are not buffered; remove this key")
		}
		for _, l := range u.c.Listen {
			switch disk, useful := u.c.Limits.DiskBuffers, min(l.MaxBody, maxScriptBody); {
			case l.Cluster != "" && l.Cluster != c.Name:
			case disk > 0 && l.MaxBody > max(disk, u.c.Script.Body):
				u.r.warnings = append(u.r.warnings, fmt.Sprintf(
					"%s: a body gets 413 above limits.disk_buffers (%s), although max_body of listener %s is %s; raise limits.disk_buffers",
					path, formatSize(disk), l.Name, formatSize(l.MaxBody)))
			case disk == 0 && useful > u.c.Script.Body:
				u.r.warnings = append(u.r.warnings, fmt.Sprintf(
					"%s: a body without a length gets 413 above script.body (%s), although max_body of listener %s is %s; raise script.body to %s if clients send such bodies, or set limits.disk_buffers",
					path, formatSize(u.c.Script.Body), l.Name, formatSize(l.MaxBody), formatSize(useful)))
			}
		}
	}
}

// diskBuffers checks that limits.disk_buffers has a directory and a use.
func (u *validator) diskBuffers() {
	const path = "limits.disk_buffers"
	switch {
	case u.c.Limits.DiskBuffers == 0:
	case u.c.StateDir == "":
		u.r.fault(path, "state_dir is missing; set it to a directory on a disk with room for the uploads")
	case !slices.ContainsFunc(u.c.Clusters, func(c Cluster) bool { return c.Buffer }):
		u.r.warnings = append(u.r.warnings, path+": no cluster buffers request bodies; write buffer: true in clusters.NAME, or remove this key")
	}
}
