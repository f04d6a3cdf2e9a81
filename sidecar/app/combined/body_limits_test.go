package combined

import (
	"fmt"
	"net/http"
	"slices"
)

// listenerKeys returns further keys of the listeners for incoming requests.
func (s *setup) listenerKeys() string {
	keys := fmt.Sprintf("compress: %t", s.compresses)
	if s.maxBody > 0 {
		keys += fmt.Sprintf(", max_body: %dB", s.maxBody)
	}
	return keys
}

// exceedsMaxBody reports whether the body is too long for its listener. The outbound listener and the
// service port have no limit.
func (r *request) exceedsMaxBody() bool {
	return r.setup.maxBody > 0 && r.usesPublicListener() && len(r.upload.body) > r.setup.maxBody
}

const diskBuffers = "limits.disk_buffers: 1GiB"

func (s *setup) bufferOnDisk(clusters ...string) {
	s.buffered = clusters
	s.set(diskBuffers)
}

func (s *setup) hasDisk() bool { return slices.Contains(s.settings, diskBuffers) }

// exceedsBuffer reports whether the request may reach a cluster that cannot buffer its body.
func (r *request) exceedsBuffer() bool {
	return r.upload.chunked && r.exceedsBodyLimit() && !r.setup.hasDisk() && slices.ContainsFunc(r.setup.buffered, func(cluster string) bool {
		return cluster == r.cluster || cluster == r.divertedTo || slices.Contains(r.alsoTo, cluster)
	})
}

// expectBodyLimits completes the expectation after all choices are drawn.
func (r *request) expectBodyLimits() {
	if r.exceedsMaxBody() || r.exceedsBuffer() {
		r.allowed = append(r.allowed, http.StatusRequestEntityTooLarge)
		r.refusedLate = r.upload.chunked
	}
	switch {
	case !r.exceedsMaxBody():
	case r.upload.chunked: // the response may have begun
		r.disturbed = true
	default:
		r.stopWith(http.StatusRequestEntityTooLarge)
	}
}

func bodyLimitsHold(x *exchange) error {
	for _, a := range x.arrived() {
		if x.exceedsMaxBody() && (a.err == nil || len(a.body) > x.setup.maxBody) {
			return fmt.Errorf("cluster %s got more than max_body", a.cluster)
		}
		if slices.Contains(x.setup.buffered, a.cluster) && len(a.body) > 0 && a.header.Get("Content-Length") == "" {
			return fmt.Errorf("cluster %s got no length", a.cluster)
		}
	}
	return nil
}
