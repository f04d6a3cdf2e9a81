package combined

import (
	"net/http"
	"os"
	"path/filepath"
)

// folderCluster is the cluster that is a folder, and the name of its directory.
const folderCluster = "files"

// askForFile makes a folder answer in place of the cluster that is drawn later.
func (r *request) askForFile() { r.isFile, r.method, r.upload = true, http.MethodGet, message{} }

// triesFolder reports whether the request reaches its cluster only after a folder's 404. Effects and
// overrides would apply to that first step.
func (p *scriptPlan) triesFolder() bool { return p.lacksFile && p.effects == nil && p.override == "" }

// writeFolder writes the responses that the folder has.
func (s *sidecar) writeFolder() {
	must(s.t, os.MkdirAll(filepath.Join(s.dir, folderCluster, rewrittenFolder), 0o700))
	for _, r := range s.scenario.requests {
		if r.isFile {
			s.write(folderCluster+r.backendPath, string(r.download.body))
		}
	}
}
