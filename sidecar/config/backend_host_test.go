package config

import "testing"

func TestHostsMayBeNamedSrvOrUnix(t *testing.T) {
	for written, want := range map[string]struct{ host, address string }{
		"srv:8080":         {"srv", "srv:8080"},
		"http://srv:8080":  {"srv", "srv:8080"},
		"unix:8080":        {"unix", "unix:8080"},
		"http://unix":      {"unix", "unix:80"},
		"srv:8080.example": {"8080.example", "srv:8080.example"},
		"unix:8080.sock":   {"", "unix:8080.sock"},
		"unix:./8080":      {"", "unix:./8080"},
	} {
		c, err := loadText(`clusters: { one: { backends: ["` + written + `"] } }`)
		if err != nil {
			t.Errorf("%s: %v", written, err)
		} else if b := c.Clusters[0].Backends[0]; b.Host != want.host || b.Address() != want.address {
			t.Errorf("%s is %+v, want %+v", written, b, want)
		}
	}
}

func TestAListenerMayBeOnAHostNamedUnix(t *testing.T) {
	for address, want := range map[string]string{"unix:8080": "", "unix:./8080": "./8080"} {
		c, err := loadText("listen: \"" + address + "\"\n" + clusterOne(""))
		if got := valid(t, c, err).Listen[0].Socket(); got != want {
			t.Errorf("%s has the socket %q, want %q", address, got, want)
		}
	}
}
