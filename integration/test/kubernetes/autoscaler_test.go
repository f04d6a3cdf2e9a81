package kubernetes_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// safeToEvict lists, without spaces, the volumes that do not keep the Cluster Autoscaler from removing a node.
const safeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"

func TestNoVolumeOfTheSidecarPinsItsNode(t *testing.T) {
	t.Parallel()
	check := func(t *testing.T, m *manifests) {
		safe := strings.Split(m.deployment.Spec.Template.Annotations[safeToEvict], ",")
		for _, v := range m.pod().Volumes {
			if v.EmptyDir != nil && v.EmptyDir.Medium != corev1.StorageMediumMemory && !slices.Contains(safe, v.Name) {
				t.Errorf("the volume %s is not among %q", v.Name, safe)
			}
		}
	}
	forEachDeployment(t, check)
	check(t, attached(t, statesNothing, "{}"))
}

func TestChartKeepsTheAppsOwnAnnotations(t *testing.T) {
	t.Parallel()
	for own, want := range map[string]string{
		"cache,uploads":        "cache,uploads,outrider-state",
		"outrider-state,cache": "outrider-state,cache",
		"":                     "outrider-state",
	} {
		annotations := "    metadata: { annotations: { team: shop, " + safeToEvict + `: "` + own + `" }, labels:`
		got := attached(t, strings.Replace(statesNothing, "    metadata: { labels:", annotations, 1), "{}").deployment.Spec.Template.Annotations
		if got[safeToEvict] != want || got["team"] != "shop" {
			t.Errorf("with %q, the annotations are %v, want %q", own, got, want)
		}
	}
}
