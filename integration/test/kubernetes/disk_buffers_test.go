package kubernetes_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestChartGrowsTheStateVolumeWithDiskBuffers(t *testing.T) {
	t.Parallel()
	limit := func(size string) string { return "{ config: { limits: { disk_buffers: " + size + " } } }" }
	for settings, want := range map[string]string{
		"{}": "16Mi", limit(`"off"`): "16Mi", limit("1GiB"): "1040Mi", limit("1025KiB"): "18Mi",
		"{ env: [{ name: OUTRIDER_LIMITS__DISK_BUFFERS, value: 100MiB }] }": "116Mi",
	} {
		volumes := attached(t, statesNothing, settings).deployment.Spec.Template.Spec.Volumes
		state := volumes[slices.IndexFunc(volumes, func(v corev1.Volume) bool { return v.Name == "outrider-state" })]
		if got := state.EmptyDir.SizeLimit.String(); got != want {
			t.Errorf("%s: the volume has %s, want %s", settings, got, want)
		}
	}
	if _, err := attach(t, statesNothing, limit("1Gi")); err == nil || !strings.Contains(err.Error(), "write a size such as") {
		t.Errorf("a size in another notation: got %v", err)
	}
}
