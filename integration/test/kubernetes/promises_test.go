package kubernetes_test

import (
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	security "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
)

func TestAFieldThatTheAPIDoesNotHaveIsRefused(t *testing.T) {
	const service = "apiVersion: v1\nkind: Service\nmetadata: { name: outrider }\nspec: { clusterIP: None, "
	if _, err := decode([]byte(service + "publishNotReadyAddresses: true }")); err != nil {
		t.Error(err)
	}
	for _, wrong := range []string{"publishNotReadyAdresses: true }", "ports: [{ port: http }] }", "clusterIP: None }"} {
		if _, err := decode([]byte(service + wrong)); err == nil {
			t.Errorf("not refused: %s", wrong)
		}
	}
}

func TestNamesAreThoseThatTheAPIAllows(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		var faults []string
		for name := range m.services {
			faults = append(faults, validation.IsDNS1035Label(name)...)
		}
		for _, c := range []corev1.Container{m.sidecar(), m.app()} {
			faults = append(faults, validation.IsDNS1123Label(c.Name)...)
			for _, p := range c.Ports {
				faults = append(faults, validation.IsValidPortName(p.Name)...)
			}
			for _, e := range c.Env {
				faults = append(faults, validation.IsEnvVarName(e.Name)...)
			}
		}
		for key := range m.config.Data {
			faults = append(faults, validation.IsConfigMapKey(key)...)
		}
		for _, value := range m.deployment.Spec.Template.Labels {
			faults = append(faults, content.IsLabelValue(value)...)
		}
		if len(faults) > 0 {
			t.Error(strings.Join(faults, "\n"))
		}
	})
}

func TestTheSidecarTakesItsConfiguration(t *testing.T) {
	m := build(t)
	for _, address := range []string{"10.1.2.3", "fd00::7"} {
		if output := m.validate(t, address); !strings.Contains(output, "is fine: 2 listeners, 3 clusters, script route.js, 3 tests") {
			t.Errorf("with the address %s: %s", address, output)
		}
	}
}

// validate checks the configuration in a pod that has this address.
func (m *manifests) validate(t *testing.T, address string) string {
	t.Helper()
	s := m.settings(t)
	if s.Gossip.Advertise != "${POD_IP}" {
		t.Errorf("the sidecar advertises %q, not the pod's address", s.Gossip.Advertise)
	}
	return validate(t, m.sidecar(), m.config, m.secret.Data[path.Base(s.Gossip.SecretFile)], address)
}

// validate runs outrider validate in a folder with the ConfigMap's files and the key, and with the
// environment of the container in a pod that has this address.
func validate(t *testing.T, sidecar corev1.Container, config *corev1.ConfigMap, key []byte, address string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range config.Data {
		write(t, filepath.Join(dir, name), []byte(content))
	}
	write(t, filepath.Join(dir, "gossip"), key)
	var env []string
	for _, e := range sidecar.Env {
		if e.ValueFrom == nil {
			env = append(env, e.Name+"="+e.Value)
			continue
		}
		if e.ValueFrom.FieldRef.FieldPath != "status.podIP" {
			t.Fatalf("%s: the test does not know its value in a pod", e.Name)
		}
		env = append(env, e.Name+"="+address)
	}
	return outrider(t, dir, append(env, "OUTRIDER_GOSSIP__SECRET_FILE=gossip"), "validate")
}

func TestTheSidecarStartsBeforeTheAppAndEndsAfterIt(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		if p := m.sidecar().RestartPolicy; p == nil || *p != corev1.ContainerRestartPolicyAlways {
			t.Error("without restartPolicy: Always the app never starts: an init container has to end first")
		}
		if m.sidecar().StartupProbe == nil {
			t.Error("without a startup probe the app starts before the sidecar serves")
		}
	})
}

func TestProbesAskTheStatusListener(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		want := port(t, m.settings(t).Status.Listen)
		for name, probe := range map[string]struct {
			*corev1.Probe
			path string
		}{
			"startup":   {m.sidecar().StartupProbe, "/readyz"},
			"liveness":  {m.sidecar().LivenessProbe, "/livez"},
			"readiness": {m.sidecar().ReadinessProbe, "/readyz"},
		} {
			if probe.Probe == nil || probe.HTTPGet == nil {
				t.Errorf("no %s probe by HTTP", name)
				continue
			}
			if probe.HTTPGet.Port.IntVal != want || probe.HTTPGet.Path != probe.path {
				t.Errorf("the %s probe asks %s at %s, and the status listener has %s at %d",
					name, probe.HTTPGet.Path, probe.HTTPGet.Port.String(), probe.path, want)
			}
		}
	})
}

func TestServicesLeadToPortsOfThePods(t *testing.T) {
	m := build(t)
	template := m.deployment.Spec.Template.Labels
	selector, err := metav1.LabelSelectorAsSelector(m.deployment.Spec.Selector)
	if err != nil || !selector.Matches(labels.Set(template)) {
		t.Errorf("the Deployment does not select its own pods: %v", err)
	}
	for name, service := range m.services {
		if !m.isSelectedBy(service) {
			t.Errorf("the Service %s does not select the pods", name)
		}
		for _, p := range service.Spec.Ports {
			if !m.opens(p.TargetPort.IntVal, protocol(p.Protocol)) {
				t.Errorf("the Service %s leads to %s %s, which no container opens", name, protocol(p.Protocol), p.TargetPort.String())
			}
			if service.Spec.ClusterIP == corev1.ClusterIPNone && p.Port != p.TargetPort.IntVal {
				t.Errorf("the Service %s is headless, so its port %d is not mapped to %s", name, p.Port, p.TargetPort.String())
			}
		}
	}
}

func (m *manifests) isSelectedBy(s *corev1.Service) bool {
	return len(s.Spec.Selector) > 0 && labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(m.deployment.Spec.Template.Labels))
}

// opens reports whether a container declares the port.
func (m *manifests) opens(number int32, by corev1.Protocol) bool {
	return slices.ContainsFunc(slices.Concat(m.sidecar().Ports, m.app().Ports), func(p corev1.ContainerPort) bool {
		return p.ContainerPort == number && protocol(p.Protocol) == by
	})
}

// protocol applies the API's default to a protocol that is not set.
func protocol(written corev1.Protocol) corev1.Protocol {
	if written == "" {
		return corev1.ProtocolTCP
	}
	return written
}

func TestDeclaredPortsAreTheConfigurations(t *testing.T) {
	m := build(t)
	s := m.settings(t)
	want := map[int32]string{port(t, s.Status.Listen): "status.listen"}
	for _, l := range s.Listen {
		if host, _, _ := net.SplitHostPort(l.Address); host == "" {
			want[port(t, l.Address)] = "listen " + l.Name
		}
	}
	for _, address := range s.Gossip.Join {
		want[port(t, address)] = "gossip"
	}
	for number, what := range want {
		if !m.opens(number, corev1.ProtocolTCP) {
			t.Errorf("%s is port %d, which the pod does not declare", what, number)
		}
	}
	for _, p := range m.sidecar().Ports {
		if want[p.ContainerPort] == "" {
			t.Errorf("the sidecar does not listen on %s, port %d", p.Name, p.ContainerPort)
		}
	}
	if p := m.app().Ports; len(p) != 1 || p[0].ContainerPort != port(t, s.App) {
		t.Errorf("app is %s, and the app's container declares %v", s.App, p)
	}
}

// One Service leads through the sidecar, the other one directly to the app.
func TestEachServiceOfTheAppLeadsWhereItSays(t *testing.T) {
	m := build(t)
	s := m.settings(t)
	front := slices.IndexFunc(s.Listen, func(l listener) bool { return l.Cluster == "app" })
	if front < 0 {
		t.Fatal("no listener leads to the app")
	}
	if to := m.services["shop"].Spec.Ports[0].TargetPort.IntVal; to != port(t, s.Listen[front].Address) {
		t.Errorf("the Service shop leads to %d, not to the sidecar in front of the app", to)
	}
	pods := m.services["shop-pods"].Spec
	if pods.ClusterIP != corev1.ClusterIPNone || pods.Ports[0].TargetPort.IntVal != port(t, s.App) {
		t.Error("the Service shop-pods does not stand for the app in each pod")
	}
}

// A drain closes no connection of a listener with from_app, which the app needs until it ends.
func TestOnlyTheAppsOwnListenerHasFromApp(t *testing.T) {
	m := build(t)
	for _, l := range m.settings(t).Listen {
		if own := m.app().Env[0].Value == "http://"+l.Address; l.FromApp != own {
			t.Errorf("the listener %s has from_app: %v, want %v", l.Name, l.FromApp, own)
		}
	}
}

func TestSidecarsFindEachOther(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		for _, address := range m.settings(t).Gossip.Join {
			host, _, _ := net.SplitHostPort(address)
			service := m.services[host]
			if service == nil {
				t.Errorf("join names %s, and there is no such Service", host)
				continue
			}
			if service.Spec.ClusterIP != corev1.ClusterIPNone || !service.Spec.PublishNotReadyAddresses {
				t.Errorf("the Service %s has to be headless and to publish addresses that are not ready", host)
			}
			if !m.isSelectedBy(service) {
				t.Errorf("the Service %s does not select the pods", host)
			}
			for _, by := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
				if !slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
					return p.Port == port(t, address) && protocol(p.Protocol) == by
				}) {
					t.Errorf("the Service %s lacks %s of %s", host, by, address)
				}
			}
		}
	})
}

func TestFilesAreMountedWhereTheConfigurationLooks(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		s := m.settings(t)
		mounts := map[string]corev1.Volume{}
		for _, mount := range m.sidecar().VolumeMounts {
			if mount.SubPath != "" || mount.SubPathExpr != "" {
				t.Errorf("%s is mounted by subPath: a change never arrives", mount.Name)
			}
			at := slices.IndexFunc(m.pod().Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
			if at < 0 {
				t.Fatalf("there is no volume %s", mount.Name)
			}
			mounts[mount.MountPath] = m.pod().Volumes[at]
		}
		config := mounts["/etc/outrider"].ConfigMap // where the program looks by itself
		if config == nil || config.Name != m.config.Name || len(config.Items) > 0 {
			t.Error("/etc/outrider is not the whole ConfigMap")
		}
		secret := mounts[path.Dir(s.Gossip.SecretFile)].Secret
		if secret == nil || secret.SecretName != m.secret.Name || len(m.secret.Data[path.Base(s.Gossip.SecretFile)]) == 0 {
			t.Errorf("gossip.secret_file is %s, and no Secret is mounted there with that key", s.Gossip.SecretFile)
		}
		if secret != nil && (secret.DefaultMode == nil || *secret.DefaultMode != 0o444) {
			t.Error("the sidecar cannot read the secret without fsGroup")
		}
		for _, folder := range []string{s.StateDir, variable(m.sidecar(), "XDG_RUNTIME_DIR")} {
			if mounts[folder].EmptyDir == nil {
				t.Errorf("the sidecar writes to %q, which is no emptyDir", folder)
			}
		}
	})
}

func variable(c corev1.Container, name string) string {
	for _, e := range c.Env {
		if e.Name == name {
			return e.Value
		}
	}
	return ""
}

const (
	drainTime = 3 * time.Second  // until a drain has closed idle connections
	ownTime   = 30 * time.Second // that the app gets to stop after SIGTERM
)

func TestTheEndFitsIntoTheGracePeriod(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		s := m.settings(t)
		if m.app().Lifecycle == nil || m.app().Lifecycle.PreStop == nil || m.app().Lifecycle.PreStop.Sleep == nil {
			t.Fatal("the app does not sleep in preStop")
		}
		asleep := time.Duration(m.app().Lifecycle.PreStop.Sleep.Seconds) * time.Second
		if asleep < drainTime {
			t.Errorf("the app sleeps %v, and stops before its clients have left", asleep)
		}
		if drain := duration(t, s.Shutdown.Drain); drain != 0 {
			t.Errorf("shutdown.drain is %v: the app has ended by then", drain)
		}
		needed := asleep + ownTime + duration(t, s.Shutdown.Grace)
		if period := time.Duration(*m.pod().TerminationGracePeriodSeconds) * time.Second; period < needed {
			t.Errorf("the end takes up to %v, and the grace period is %v", needed, period)
		}
	})
}

func TestContainersHaveNoUnnecessaryPrivileges(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		if token := m.pod().AutomountServiceAccountToken; token == nil || *token {
			t.Error("the pod mounts a service account token that it does not need")
		}
		wantRestricted(t, m.deployment.Spec.Template)
		for _, c := range []corev1.Container{m.sidecar(), m.app()} {
			may := c.SecurityContext
			if may == nil || may.RunAsUser == nil || *may.RunAsUser == 0 || !isTrue(may.RunAsNonRoot) || !isTrue(may.ReadOnlyRootFilesystem) ||
				may.AllowPrivilegeEscalation == nil || *may.AllowPrivilegeEscalation ||
				may.Capabilities == nil || !slices.Equal(may.Capabilities.Drop, []corev1.Capability{"ALL"}) || len(may.Capabilities.Add) > 0 {
				t.Errorf("%s has too many privileges: %+v", c.Name, may)
			}
			if c.Resources.Requests.Memory().IsZero() || c.Resources.Limits.Memory().IsZero() {
				t.Errorf("%s: want a memory request and a limit", c.Name)
			}
			if c.Resources.Requests.Cpu().IsZero() || !c.Resources.Limits.Cpu().IsZero() {
				t.Errorf("%s: want a CPU request and no CPU limit", c.Name)
			}
		}
	})
}

func TestSidecarsHaveRoomAboveTheirMemoryRequest(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		if r := m.sidecar().Resources; r.Requests.Memory().String() != "64Mi" || r.Limits.Memory().String() != "256Mi" {
			t.Errorf("the sidecar requests %v of %v", r.Requests.Memory(), r.Limits.Memory())
		}
	})
}

// wantRestricted applies the checks of Pod Security admission at its strictest level.
func wantRestricted(t *testing.T, pod corev1.PodTemplateSpec) {
	t.Helper()
	checks, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		t.Fatal(err)
	}
	level := security.LevelVersion{Level: security.LevelRestricted, Version: security.LatestVersion()}
	if result := policy.AggregateCheckResults(checks.EvaluatePod(level, &pod.ObjectMeta, &pod.Spec)); !result.Allowed {
		t.Errorf("Pod Security refuses the pod: %s", result.ForbiddenDetail())
	}
}

func isTrue(b *bool) bool { return b != nil && *b }

func write(t *testing.T, file string, content []byte) {
	t.Helper()
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
}
