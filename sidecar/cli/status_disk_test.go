package cli

import (
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

func TestStatusShowsTheUseOfTheDisk(t *testing.T) {
	var shown strings.Builder
	var plain palette
	err := printStatus(&shown, admin.Status{DiskBuffers: &admin.DiskStatus{Used: 3 << 19, Limit: 1 << 30}}, plain)
	if err != nil || !strings.Contains(shown.String(), "\ndisk buffers  1.5 of 1024 MiB used\n") {
		t.Errorf("got %v and:\n%s", err, &shown)
	}
}
