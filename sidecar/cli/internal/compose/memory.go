package compose

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// A sidecar next to an app allows itself an eighth of a memory limit, but at least sidecarMemory.
const (
	sidecarMemory = 32 << 20
	tightMemory   = 8 * sidecarMemory
)

// noteMemory warns of a memory limit of which the sidecar may take more than its usual share.
func (r *process) noteMemory() {
	written := cmp.Or(r.service.text("deploy", "resources", "limits", "memory"), r.service.text("mem_limit"))
	if limit := byteSize(written); limit > 0 && limit < tightMemory {
		r.note("the memory limit of %s is %s, and now includes the sidecar, which takes about %d MiB; raise it to %.0fm, or the app may be killed",
			r.Service, written, sidecarMemory>>20, math.Ceil((limit+sidecarMemory)/(1<<20)))
	}
}

var sizeForm = regexp.MustCompile(`^([0-9.]+) ?([kmgt]?)i?b?$`)

// byteSize returns the bytes in a size such as 64m or 0.5GB; 0 for another text.
func byteSize(written string) float64 {
	parts := sizeForm.FindStringSubmatch(strings.ToLower(written))
	if parts == nil {
		return 0
	}
	number, _ := strconv.ParseFloat(parts[1], 64)
	return number * map[string]float64{"": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40}[parts[2]]
}
