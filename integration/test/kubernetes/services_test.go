package kubernetes_test

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestEachServiceIsValidWithoutWarnings(t *testing.T) {
	for _, m := range buildAll(t, severalServices) {
		if output := m.validate(t, "10.1.2.3"); !strings.Contains(output, "is fine") || strings.Contains(output, "warning") {
			t.Errorf("%s: %s", m.deployment.Name, output)
		}
	}
}

func TestHostAliasesLeadToTheListenersOfCalls(t *testing.T) {
	for _, m := range buildAll(t, severalServices) {
		aliases, listeners := map[string]string{}, map[string]string{}
		for _, alias := range m.pod().HostAliases {
			for _, name := range alias.Hostnames {
				aliases[name] = alias.IP
			}
		}
		for name, address := range m.settings(t).Service.Calls {
			listeners[name], _, _ = net.SplitHostPort(address)
			url := corev1.EnvVar{Name: strings.ToUpper(name) + "_URL", Value: "http://" + name}
			if port(t, address) != 80 || !slices.Contains(m.app().Env, url) {
				t.Errorf("%s: the listener is %s, and the app has %v", m.deployment.Name, address, m.app().Env)
			}
			if first := m.firstUnprivilegedPort(); port(t, address) < first {
				t.Errorf("%s: the sidecar cannot listen on %s: it has only ports from %d", m.deployment.Name, address, first)
			}
		}
		if !maps.Equal(aliases, listeners) {
			t.Errorf("%s: hostAliases are %v, and the listeners of service.calls %v", m.deployment.Name, aliases, listeners)
		}
	}
}

func (m *manifests) firstUnprivilegedPort() int32 {
	for _, s := range m.pod().SecurityContext.Sysctls {
		if n, err := strconv.ParseUint(s.Value, 10, 16); err == nil && s.Name == "net.ipv4.ip_unprivileged_port_start" {
			return int32(n)
		}
	}
	return 1024
}

func TestEachCalledServiceIsInTheSameMesh(t *testing.T) {
	all := buildAll(t, severalServices)
	labelOf := map[string]string{}
	for _, m := range all {
		labelOf[m.settings(t).Service.Name] = m.settings(t).Gossip.Label
	}
	if len(labelOf) != 3 {
		t.Fatalf("want three services, got %v", labelOf)
	}
	for _, m := range all {
		s := m.settings(t)
		for name := range s.Service.Calls {
			if label, exists := labelOf[name]; !exists || label != s.Gossip.Label {
				t.Errorf("%s calls %s, which no Deployment with the label %q is", s.Service.Name, name, s.Gossip.Label)
			}
		}
	}
}

func TestOnlySidecarsCanReadTheKey(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		if mounts := m.app().VolumeMounts; len(mounts) > 0 {
			t.Errorf("the app mounts %v", mounts)
		}
	})
}

func TestTheEntranceLeadsThroughTheSidecarOfShop(t *testing.T) {
	for _, m := range buildAll(t, severalServices) {
		entrance, listeners := m.services["shop"], m.settings(t).Listen
		switch {
		case m.isSelectedBy(entrance) != (m.deployment.Name == "shop"):
			t.Errorf("the Service shop has to select shop alone; not so for %s", m.deployment.Name)
		case m.deployment.Name != "shop" && len(listeners) > 0:
			t.Errorf("%s can be called without mutual TLS at %v", m.deployment.Name, listeners)
		case m.deployment.Name == "shop" && (len(listeners) != 1 || port(t, listeners[0].Address) != entrance.Spec.Ports[0].TargetPort.IntVal):
			t.Errorf("the Service shop leads to %v, and the sidecar has %v", entrance.Spec.Ports, listeners)
		}
	}
}
