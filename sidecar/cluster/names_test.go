package cluster

import "testing"

func TestHostsMayBeNamedSrvOrUnix(t *testing.T) {
	for _, host := range []string{"srv", "unix"} {
		if e, err := parseEndpoint(Name{Address: host + ":8080"}, AnyFamily); err != nil || e.host != host || e.port != 8080 {
			t.Errorf("%s: %+v, %v", host, e, err)
		}
	}
}
