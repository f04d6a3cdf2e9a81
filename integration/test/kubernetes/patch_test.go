package kubernetes_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/yaml"
)

// statesEverything is a Deployment with its own value for all that a sidecar might want to set.
const statesEverything = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: stock }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: stock } }
  template:
    metadata: { labels: { app: stock } }
    spec:
      terminationGracePeriodSeconds: 600
      automountServiceAccountToken: true
      enableServiceLinks: true
      hostAliases: [{ ip: 192.0.2.1, hostnames: [legacy] }]
      securityContext:
        runAsUser: 1000680000
        runAsNonRoot: false
        fsGroup: 999
        seccompProfile: { type: Unconfined }
        sysctls: [{ name: net.ipv4.tcp_keepalive_time, value: "60" }]
      initContainers: [{ name: migrate, image: own }]
      containers:
        - name: stock
          image: own
          args: ["on", "010", "1e3", "a\n---\nb"]
          ports: [{ containerPort: 8080 }]
          lifecycle: { preStop: { exec: { command: [/stop] } } }
      volumes:
        - { name: secret, secret: { secretName: database, defaultMode: 0400 } }
        - { name: state, persistentVolumeClaim: { claimName: stock } }
        - { name: runtime, emptyDir: {} }
        - { name: config, configMap: { name: stock-outrider } }
`

// statesNothing is a Deployment that relies on all defaults.
const statesNothing = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: stock }
spec:
  selector: { matchLabels: { app: stock } }
  template:
    metadata: { labels: { app: stock } }
    spec:
      containers:
        - name: stock
          image: own
          ports: [{ containerPort: 8080 }]
`

func TestPatchAddsOnlyTheSidecarWithItsVolumesAndLabel(t *testing.T) {
	t.Parallel()
	for _, own := range []string{statesEverything, statesNothing} {
		dir := copyFolder(t, severalServices)
		write(t, filepath.Join(dir, "stock", "deployment.yaml"), []byte(own))
		all := kustomize(t, dir).deployments
		wantOnlySidecarAdded(t, all[slices.IndexFunc(all, func(d *appsv1.Deployment) bool { return d.Name == "stock" })], own)
	}
}

// wantOnlySidecarAdded compares a Deployment with own, apart from the sidecar, its volumes, its label and its annotation.
func wantOnlySidecarAdded(t *testing.T, got *appsv1.Deployment, own string) {
	t.Helper()
	got = got.DeepCopy()
	pod := &got.Spec.Template.Spec
	if pod.InitContainers[0].Name != "outrider" {
		t.Fatalf("%s starts before the sidecar", pod.InitContainers[0].Name)
	}
	pod.InitContainers = pod.InitContainers[1:]
	pod.Volumes = slices.DeleteFunc(pod.Volumes, func(v corev1.Volume) bool { return strings.HasPrefix(v.Name, "outrider-") })
	delete(got.Spec.Template.Labels, "outrider-mesh")
	delete(got.Spec.Template.Annotations, safeToEvict)
	wantYAML(t, got, own)
}

// wantYAML compares a value with the same type read from YAML.
func wantYAML[T any](t *testing.T, got T, text string) {
	t.Helper()
	var want T
	if err := yaml.UnmarshalStrict([]byte(text), &want); err != nil {
		t.Fatal(err)
	}
	if !equality.Semantic.DeepEqual(got, want) {
		shown, _ := yaml.Marshal(got)
		t.Errorf("got:\n%s\nwant:\n%s", shown, text)
	}
}
