package outbound

import (
	"io"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/config"
	"outrider/sidecar/proxy"
)

// A Preview says where a call would go if the script leaves it to the rules.
type Preview struct {
	Cluster string       // admin.OtherHosts for a host that is no cluster; "" if there is no destination
	Fault   *proxy.Fault // nil unless the call is refused
}

// PreviewCall applies the rules of a configuration to a destination. It connects to nothing, and has no
// effect on other calls.
func PreviewCall(c *config.Config, cs *upstream.Set, to proxy.Destination) (Preview, error) {
	silent := logrus.New()
	silent.Out = io.Discard
	rules, err := New(Options{Log: silent}).Prepare(c, cs)
	if err != nil {
		return Preview{}, err
	}
	d := rules.complete(proxy.Decision{}, to)
	if d.Cluster == nil {
		return Preview{Fault: d.Fault}, nil
	}
	return Preview{d.Cluster.Name(), d.Fault}, nil
}
