package combined

import (
	"fmt"

	"outrider/sidecar/admin"
)

// An edit saves some files. The sidecar reads them afterwards.
type edit []func(*sidecar)

// edit makes the scenario rename a cluster, unless a faulty version could rightly keep the result out.
func (s *setup) edit(edits ...edit) {
	if s.versions[len(s.versions)-1].bug == "" {
		s.edits = edits
	}
}

// renamedCluster returns the name by which bystanders reach the backends of the usual cluster.
func (s *setup) renamedCluster() string { return fmt.Sprint("renamed", s.renames) }

func scriptFile(s *sidecar)            { s.writeScript(version{}, "") }
func mistypedScript(s *sidecar)        { s.writeScript(version{}, "}") }
func configurationFile(s *sidecar)     { s.writeConfiguration("") }
func mistypedConfiguration(s *sidecar) { s.writeConfiguration("clusterz: {}\n") }

func (s *sidecar) writeConfiguration(more string) {
	s.saves++
	s.write("outrider.yaml", s.scenario.configuration(s.backends, s.sockets)+more)
}

// rename gives a cluster another name in both files, twice, and calls afterEdit at each state of the files.
func (s *sidecar) rename(afterEdit func()) {
	for range 2 {
		s.scenario.renames++
		var err error
		for _, e := range s.scenario.edits {
			for _, save := range e {
				save(s)
			}
			err = s.Reload(s.t.Context(), admin.Automatic)
			afterEdit()
		}
		if refused := s.Status().Config.LastReloadError; err != nil || refused != "" {
			s.t.Errorf("the files agree, but are refused: %v %s", err, refused)
		}
	}
}
