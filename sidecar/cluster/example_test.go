package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"

	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
)

// Requests are shared by weight among the backends that are up.
func Example() {
	large := netaddr.TCP(netip.MustParseAddrPort("192.0.2.1:8080"))
	small := netaddr.TCP(netip.MustParseAddrPort("192.0.2.2:8080"))
	api := cluster.New("api", &cluster.Policy{}, rand.New(rand.NewPCG(1, 2)))
	api.SetMembers([]cluster.Member{
		{Name: "large", Addr: large, Weight: 2},
		{Name: "small", Addr: small, Weight: 1},
	})

	send := func(requests int) map[string]int {
		got := map[string]int{}
		for range requests {
			backend := api.Pick(nil)
			got[backend.Name()]++ // A proxy would send the request to backend.Addr here.
			backend.ResponseStarted(true)
			backend.Release(true)
		}
		return got
	}

	fmt.Println(send(6))
	api.SetState(large, cluster.Down)
	fmt.Println(send(6))
	// Output:
	// map[large:4 small:2]
	// map[small:6]
}
