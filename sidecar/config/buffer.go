package config

import "fmt"

// maxScriptBody is the largest value of script.body, in bytes.
const maxScriptBody = 64 << 20

// bufferedClusters warns where `buffer` does less than the configuration suggests.
func (u *validator) bufferedClusters() {
	for _, c := range u.c.Clusters {
		if !c.Buffer {
			continue
		}
		path := join("clusters", c.Name) + ".buffer"
		if c.OnlyTCP {
			u.r.warnings = append(u.r.warnings, path+": connections of a TCP listener are not buffered; remove this key")
		}
		for _, l := range u.c.Listen {
			if useful := min(l.MaxBody, maxScriptBody); useful > u.c.Script.Body && (l.Cluster == "" || l.Cluster == c.Name) {
				u.r.warnings = append(u.r.warnings, fmt.Sprintf(
					"%s: a body without a length gets 413 above script.body (%s), although max_body of listener %s is %s; raise script.body to %s if clients send such bodies",
					path, formatSize(u.c.Script.Body), l.Name, formatSize(l.MaxBody), formatSize(useful)))
			}
		}
	}
}
