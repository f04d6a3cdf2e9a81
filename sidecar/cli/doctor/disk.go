package doctor

import "outrider/sidecar/internal/spool"

// disk reports a state_dir in which uploads cannot be buffered.
func (p Checkup) disk() []Finding {
	if p.Config.Limits.DiskBuffers == 0 {
		return nil
	}
	if err := spool.CheckDir(p.Config.StateDir); err != nil {
		return []Finding{p.wrong("state_dir", "uploads that need limits.disk_buffers get 503: "+err.Error(),
			"make it writable for the sidecar's user; in a container, mount a volume there")}
	}
	return nil
}
