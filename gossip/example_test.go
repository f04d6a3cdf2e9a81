package gossip_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/gossip"
)

// inbox is a Receiver that describes claims. It drops them when it is full, since it must not block.
type inbox chan string

func (in inbox) Receive(from gossip.Peer, c gossip.Claim) {
	select {
	case in <- fmt.Sprintf("%s says that %s is %s", from.Name, c.Key, c.State):
	default:
	}
}

func (inbox) Withdraw(gossip.Observer, string) {}

// Two sidecars meet on loopback, and one tells the other of a failed backend.
func Example() {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()

	log := logrus.New()
	log.SetLevel(logrus.ErrorLevel)
	start := func(o gossip.Options) *gossip.Mesh {
		o.Bind = netip.MustParseAddrPort("127.0.0.1:0")
		o.Log, o.Rand = log, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
		mesh, err := gossip.New(o)
		if err != nil {
			panic(err)
		}
		running.Go(func() {
			if err := mesh.Run(ctx); err != nil {
				panic(err)
			}
		})
		<-mesh.Started()
		return mesh
	}

	claims := make(inbox, 1)
	web := start(gossip.Options{Name: "web", Receiver: claims})
	shop := start(gossip.Options{Name: "shop", Join: []string{web.Address().String()}})
	if err := shop.Publish("192.0.2.1:8080", gossip.Down); err != nil {
		panic(err)
	}

	select {
	case claim := <-claims:
		fmt.Println(claim)
	case <-ctx.Done():
		fmt.Println("no claim has arrived")
	}
	// Output: shop says that 192.0.2.1:8080 is down
}
