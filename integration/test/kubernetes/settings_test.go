package kubernetes_test

import (
	"net"
	"strconv"
	"testing"
	"time"

	"sigs.k8s.io/yaml"
)

// settings are the parts of outrider.yaml in the ConfigMap that the pod has to match.
type settings struct {
	Service struct {
		Name  string
		Calls map[string]string
	}
	App    string
	Listen []listener
	Script struct{ File, Tests string }
	Gossip struct {
		Advertise, Label string
		Join             []string
		SecretFile       string `json:"secret_file"`
	}
	StateDir string `json:"state_dir"`
	Status   struct{ Listen string }
	Shutdown struct{ Drain, Grace string }
}

type listener struct {
	Name, Address, Cluster string
	FromApp                bool `json:"from_app"`
}

func (m *manifests) settings(t *testing.T) settings {
	t.Helper()
	var s settings
	if err := yaml.Unmarshal([]byte(m.config.Data["outrider.yaml"]), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

func port(t *testing.T, address string) int32 {
	t.Helper()
	_, text, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		t.Fatal(err)
	}
	return int32(n)
}

func duration(t *testing.T, text string) time.Duration {
	t.Helper()
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatal(err)
	}
	return d
}
