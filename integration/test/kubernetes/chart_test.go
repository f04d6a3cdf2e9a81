package kubernetes_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/engine"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"outrider/integration/test/kubernetes"
)

const someKey = "MDEyMzQ1Njc4OWFiY2RlZg=="

func loadShop(t *testing.T) *chart.Chart {
	t.Helper()
	c, err := kubernetes.Load("testdata/shop")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// attach renders a chart with one manifest, which gets a sidecar with these settings.
func attach(t *testing.T, manifest, settings string) (string, error) {
	t.Helper()
	c := loadShop(t)
	c.Values = nil
	c.Files = append(c.Files, &common.File{Name: "other/route.js"}, &common.File{Name: "own/outrider.yaml"})
	c.Templates = []*common.File{{
		Name: "templates/own.yaml",
		Data: []byte(`{{ include "outrider.attach" (list . "stock" "own") }}{{ define "own" }}` + manifest + "{{ end }}"),
	}}
	return kubernetes.Render(engine.Engine{}, c, "outrider: { image: outrider, services: { stock: "+settings+" } }")
}

// attached returns the objects of attach.
func attached(t *testing.T, manifest, settings string) *manifests {
	t.Helper()
	text, err := attach(t, manifest, settings)
	o := decoded(t, text, err)
	return &manifests{objects: o, deployment: o.deployments[0], config: o.configs["stock-outrider"]}
}

func decoded(t *testing.T, text string, err error) *objects {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	o, err := decode([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// withPod and withApp return statesNothing with another field of the pod, or of the app's container.
func withPod(field string) string { return statesNothing + "      " + field + "\n" }
func withApp(field string) string { return statesNothing + "          " + field + "\n" }

func withPorts(ports string) string {
	return strings.Replace(statesNothing, "[{ containerPort: 8080 }]", ports, 1)
}

func TestChartMakesValidRestrictedPods(t *testing.T) {
	t.Parallel()
	text, err := kubernetes.Render(engine.Engine{}, loadShop(t), "")
	o := decoded(t, text, err)
	pods := map[string]corev1.PodTemplateSpec{"orders": o.deployments[0].Spec.Template, "shop": o.deployments[1].Spec.Template, "stock": o.sets[0].Spec.Template}
	for name, want := range map[string]string{"orders": "2 listeners", "shop": "3 listeners", "stock": "script route.js"} {
		pod := pods[name]
		sidecar := pod.Spec.InitContainers[0]
		wantRestricted(t, pod)
		for _, address := range []string{"10.1.2.3", "fd00::7"} {
			if output := validate(t, sidecar, o.configs[name+"-outrider"], []byte(someKey), address); !strings.Contains(output, want) || strings.Contains(output, "warning") {
				t.Errorf("%s at %s: want %q without a warning, got %s", name, address, want, output)
			}
		}
		join := o.services[variable(sidecar, "OUTRIDER_GOSSIP__JOIN")]
		for other, pod := range pods {
			if !labels.SelectorFromSet(join.Spec.Selector).Matches(labels.Set(pod.Labels)) || !join.Spec.PublishNotReadyAddresses {
				t.Errorf("%s does not find %s", name, other)
			}
		}
	}
	if o.services["shop"] == nil {
		t.Error("the Kubernetes Service in the template of shop is lost")
	}
	wantHookToDrain(t, pods["shop"].Spec.InitContainers[0])
}

func TestChartKeepsWhatTheAppStates(t *testing.T) {
	t.Parallel()
	wantOnlySidecarAdded(t, attached(t, statesEverything, "{}").deployment, statesEverything)
	wantOnlySidecarAdded(t, attached(t, statesEverything, "{ calls: [orders] }").deployment, strings.NewReplacer(
		"[legacy] }", "[legacy] }, { ip: 127.61.0.2, hostnames: [orders] }",
		`value: "60" }`, `value: "60" }, { name: net.ipv4.ip_unprivileged_port_start, value: "0" }`,
	).Replace(statesEverything))
}

func TestChartSuppliesTimeToDrain(t *testing.T) {
	t.Parallel()
	sleeps := func(seconds, period int) string {
		return withApp(fmt.Sprintf("lifecycle: { preStop: { sleep: { seconds: %d } } }\n      terminationGracePeriodSeconds: %d", seconds, period))
	}
	wantOnlySidecarAdded(t, attached(t, statesNothing, "{}").deployment, sleeps(5, 45))
	wantOnlySidecarAdded(t, attached(t, statesNothing, "{ drainSeconds: 20 }").deployment, sleeps(20, 60))
	wantOnlySidecarAdded(t, attached(t, withPod("terminationGracePeriodSeconds: 10"), "{}").deployment, sleeps(5, 10))
}

func TestChartLeavesAWorkerWithoutDrain(t *testing.T) {
	t.Parallel()
	m := attached(t, withPorts("[]"), "{ port: none }")
	wantOnlySidecarAdded(t, m.deployment, withPorts("[]"))
	if output := validate(t, m.sidecar(), m.config, []byte(someKey), "10.1.2.3"); m.sidecar().Lifecycle != nil || variable(m.sidecar(), "OUTRIDER_APP") != "" {
		t.Errorf("the sidecar expects an app: %v\n%s", m.sidecar(), output)
	}
}

// The ConfigMap reaches old pods too, whose hostAliases would then lead to another service.
func TestChartKeepsAddressesOutOfTheConfigMap(t *testing.T) {
	t.Parallel()
	before, after := attached(t, statesNothing, "{ calls: [orders] }"), attached(t, statesNothing, `{ calls: [orders, "billing:9000"] }`)
	if before.config.Data["outrider.yaml"] != after.config.Data["outrider.yaml"] {
		t.Errorf("the ConfigMap has changed to %v", after.config.Data)
	}
	wantYAML(t, after.pod().HostAliases, "[{ ip: 127.61.0.2, hostnames: [billing] }, { ip: 127.61.0.3, hostnames: [orders] }]")
	if got := variable(after.sidecar(), "OUTRIDER_SERVICE__CALLS"); got != `{"billing":"127.61.0.2:9000","orders":"127.61.0.3:80"}` {
		t.Errorf("the listeners are %s", got)
	}
}

func TestChartFindsTheAppsPortAndCheck(t *testing.T) {
	t.Parallel()
	const several = "[{ name: metrics, containerPort: 9090 }, { name: http, containerPort: 3000 }]"
	for _, c := range []struct{ manifest, settings, port, check string }{
		{withPorts(several), "{}", "3000", ""},
		{withPorts(several), "{ port: 9090 }", "9090", ""},
		{withPorts("[{ containerPort: 53, protocol: UDP }, { containerPort: 81 }]"), "{}", "81", ""},
		{withApp("readinessProbe: { tcpSocket: { port: 8080 } }"), "{}", "8080", ""},
		{withApp("readinessProbe: { grpc: { port: 8080, service: a }, periodSeconds: 5, timeoutSeconds: 2 }"), "{}", "8080", `{"interval":"5s","service":"a","timeout":"2s","type":"grpc"}`},
		{withApp("readinessProbe: { httpGet: { port: 8080, path: up, httpHeaders: [{ name: Host, value: h }, { name: X-A, value: $(B) }] } }"), "{}", "8080",
			`{"headers":{"user-agent":"kube-probe/outrider","x-a":"$$(B)"},"host":"h","path":"/up","type":"http"}`},
		{withApp("readinessProbe: { httpGet: { port: 8080, httpHeaders: [{ name: User-Agent, value: own }, { name: Connection, value: close }] } }"), "{}", "8080",
			`{"headers":{"user-agent":"own"},"path":"/","type":"http"}`},
		{withApp("startupProbe: { grpc: { port: 8080 } }"), "{}", "8080", `{"type":"grpc"}`},
		{withApp("startupProbe: { grpc: { port: 8080 } }\n          readinessProbe: { tcpSocket: { port: 8080 } }"), "{}", "8080", ""},
		{withApp("readinessProbe: { exec: { command: [up] } }"), "{ config: { clusters: { app: { check: { type: tcp } } } } }", "8080", ""},
	} {
		m := attached(t, c.manifest, c.settings)
		app, check := variable(m.sidecar(), "OUTRIDER_APP"), variable(m.sidecar(), "OUTRIDER_CLUSTERS__APP__CHECK")
		if app != "127.0.0.1:"+c.port || check != c.check {
			t.Errorf("%s with %s: the app is %s with the check %s", c.manifest, c.settings, app, check)
		}
		validate(t, m.sidecar(), m.config, []byte(someKey), "10.1.2.3")
	}
}

// An app that allows only some hosts has the pod's address among them, for the kubelet.
func TestChartsCheckHasTheHostOfTheProbe(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		probe, settings string
		podsAddress     bool
	}{
		{"httpGet: { port: 8080 }", "{}", true},
		{"httpGet: { port: 8080, httpHeaders: [{ name: Host, value: h }] }", "{}", false},
		{"httpGet: { port: 8080 }", "{ config: { clusters: { app: { check: {} } } } }", false},
		{"grpc: { port: 8080 }", "{}", false},
	} {
		m := attached(t, withApp("readinessProbe: { "+c.probe+" }"), c.settings)
		got := slices.ContainsFunc(m.sidecar().Env, func(e corev1.EnvVar) bool {
			return e.Name == "OUTRIDER_CLUSTERS__APP__CHECK__HOST" && e.ValueFrom.FieldRef.FieldPath == "status.podIP"
		})
		if got != c.podsAddress {
			t.Errorf("%s with %s: the variables are %v", c.probe, c.settings, m.sidecar().Env)
		}
	}
}

func TestChartRefusesWhatWouldNotWork(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ manifest, settings, want string }{
		{statesNothing, "{ cals: [orders] }", "cals"},
		{statesNothing, "{ calls: [Orders] }", "does not match pattern"},
		{statesNothing, "{ calls: [app] }", "reserved name"},
		{statesNothing, `{ calls: [orders, "orders:81"] }`, "orders twice"},
		{statesNothing, `{ calls: ["orders:8080"] }`, "cannot use port 8080"},
		{statesNothing, "{ config: { gossip: { label: a } } }", "the chart sets gossip"},
		{statesNothing, "{ files: none/* }", "matches no file"},
		{statesNothing, `{ files: "*/route.js" }`, "already has a file"},
		{statesNothing, "{ files: own/* }", "already has a file"},
		{statesNothing, "{ podDisruptionBudget: { minAvailable: 1 } }", "enabled"},
		{statesNothing, "{ podDisruptionBudget: { enabled: true, minAvailable: 1, maxUnavailable: 1 } }", "remove one"},
		{"kind: Job", "{}", "only Job"},
		{"kind: [", "{}", "not valid YAML"},
		{withPorts("[]"), "{}", "declares 0 TCP ports"},
		{withPorts("[{ containerPort: 1 }, { containerPort: 2 }]"), "{}", "declares 2 TCP ports"},
		{withPorts("[{ containerPort: 80 }]"), "{ calls: [orders] }", "cannot use port 80"},
		{withPorts("[{ containerPort: 6190 }]"), "{}", "needs port 6190"},
		{withApp("readinessProbe: { exec: { command: [up] } }"), "{}", "cannot repeat"},
		{withApp("readinessProbe: { httpGet: { port: 8081 } }"), "{}", "cannot repeat"},
		{withApp("readinessProbe: { httpGet: { port: 8080, scheme: HTTPS } }"), "{}", "cannot repeat"},
		{withPod("hostNetwork: true"), "{}", "hostNetwork"},
		{withPod("terminationGracePeriodSeconds: 0"), "{}", "leaves the app nothing"},
		{withPod("initContainers: [{ name: outrider }]"), "{}", "container named outrider"},
		{withPod("volumes: [{ name: outrider-secret }]"), "{}", "volume named outrider-secret"},
		{statesNothing + "  volumeClaimTemplates: [{ metadata: { name: outrider-state } }]", "{}", "volume named outrider-state"},
		{withPod("hostAliases: [{ ip: 192.0.2.1, hostnames: [orders] }]"), "{ calls: [orders] }", "entry for 192.0.2.1"},
		{withPod(`securityContext: { sysctls: [{ name: net.ipv4.ip_unprivileged_port_start, value: "443" }] }`), "{ calls: [orders] }", "from port 80"},
		{strings.Replace(statesNothing, "{ labels: {", "{ labels: { outrider-mesh: other,", 1), "{}", "set outrider.group"},
	} {
		if _, err := attach(t, c.manifest, c.settings); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %s: want an error with %q, got %v", c.manifest, c.settings, c.want, err)
		}
	}
}

func TestChartNamesAMissingValue(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"":                              "outrider.image is missing",
		"outrider: { image: outrider }": "is missing: add it to the values",
	} {
		c := loadShop(t)
		c.Values = nil
		if _, err := kubernetes.Render(engine.Engine{}, c, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: want an error with %q, got %v", values, want, err)
		}
	}
}

func TestChartAddsNothingToAnEmptyTemplate(t *testing.T) {
	t.Parallel()
	if text, err := attach(t, "# disabled\n", "{}"); err != nil || strings.Trim(text, "-\n") != "" {
		t.Errorf("got %q, %v", text, err)
	}
}

func TestChartsOptionalObjects(t *testing.T) {
	t.Parallel()
	if m := attached(t, statesNothing, "{ podMonitor: { enabled: false } }"); m.budgets != nil || m.policies != nil {
		t.Errorf("want none by default, got %v and %v", m.budgets, m.policies)
	}
	text, err := attach(t, strings.Replace(statesNothing, "{ name: stock }", "{ name: stock, namespace: web }", 1), `{
		podDisruptionBudget: { enabled: true }, podMonitor: { enabled: true, labels: { release: prometheus } },
		networkPolicy: { enabled: true, ingress: [{ ports: [{ port: 6187 }] }] } }`)
	text, monitor, _ := strings.Cut(text, "apiVersion: monitoring.coreos.com/v1") // the API has no type for it
	o := decoded(t, text, err)
	wantYAML(t, o.budgets[0].Spec, "{ selector: { matchLabels: { app: stock } }, maxUnavailable: 1, unhealthyPodEvictionPolicy: AlwaysAllow }")
	wantYAML(t, o.policies[0].Spec, `
podSelector: { matchLabels: { app: stock } }
policyTypes: [Ingress]
ingress:
  - from: [{ namespaceSelector: {}, podSelector: { matchLabels: { outrider-mesh: default } } }]
    ports: [{ port: 6191, protocol: TCP }, { port: 6191, protocol: UDP }, { port: 6192, protocol: TCP }]
  - { from: [{ namespaceSelector: {} }], ports: [{ port: 6190, protocol: TCP }] }
  - ports: [{ port: 6187 }]
`)
	var got map[string]any
	if err := yaml.Unmarshal([]byte(monitor), &got); err != nil {
		t.Fatal(err)
	}
	wantYAML(t, got, `
kind: PodMonitor
metadata: { name: stock-outrider, namespace: web, labels: { release: prometheus } }
spec:
  selector: { matchLabels: { app: stock } }
  podMetricsEndpoints: [{ port: outrider-status, path: /metrics, relabelings: [{ action: replace, targetLabel: job, replacement: outrider }] }]
`)
	if ports := o.deployments[0].Spec.Template.Spec.InitContainers[0].Ports; !slices.Contains(ports, corev1.ContainerPort{Name: "outrider-status", ContainerPort: 6190}) {
		t.Errorf("the PodMonitor finds no port in %v", ports)
	}
}

// withSecret returns an engine whose cluster has the key's Secret with this uid.
func withSecret(t *testing.T, uid string) engine.Engine {
	t.Helper()
	api := http.NewServeMux()
	for path, body := range map[string]string{
		"/api/v1": `{"groupVersion": "v1", "resources": [{"name": "secrets", "kind": "Secret", "namespaced": true}]}`,
		"/api/v1/namespaces/default/secrets/outrider": `{"apiVersion": "v1", "kind": "Secret", "metadata": {"uid": "` + uid + `"}}`,
	} {
		api.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, body)
		})
	}
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	return engine.New(&rest.Config{Host: server.URL})
}

func TestChartsDrainTokenIsSecretAndOutlastsUpgrades(t *testing.T) {
	t.Parallel()
	token := func(e engine.Engine, values string) string {
		text, err := kubernetes.Render(e, loadShop(t), values)
		return variable(decoded(t, text, err).deployments[0].Spec.Template.Spec.InitContainers[0], drainVariable)
	}
	installed, offline := token(withSecret(t, "one"), ""), token(engine.Engine{}, "")
	if token(withSecret(t, "one"), "image: next") != installed {
		t.Error("an upgrade changes the token")
	}
	if token(withSecret(t, "two"), "") == installed || token(engine.Engine{}, "") == offline {
		t.Error("the token follows from the chart alone")
	}
	if got := token(withSecret(t, "one"), "outrider: { drainToken: "+someKey+" }"); got != someKey {
		t.Errorf("drainToken is ignored: got %s", got)
	}
}
