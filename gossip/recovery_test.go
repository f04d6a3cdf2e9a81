package gossip

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"pgregory.net/rapid"

	testseed "outrider/integration/testkit/seed"
)

func meshOf(conf *memberlist.Config) *Mesh { return (*Mesh)(conf.Delegate.(*delegate)) }

func withoutPushPull(conf *memberlist.Config) { conf.PushPullInterval = 0 }

// withoutGreetings makes a sidecar ignore greetings, as if they were lost.
func withoutGreetings(conf *memberlist.Config) { meshOf(conf).discovery.questions = nil }

func TestDeadAddressesAndSlowNamesDoNotDelayAJoin(t *testing.T) {
	for name, tune := range map[string]func(*memberlist.Config){"greetings are answered": nil, "greetings are lost": withoutGreetings} {
		t.Run(name, func(t *testing.T) {
			onHost(t, func(t *testing.T, h *host) {
				seed := h.start(1, tune)[0]
				o := h.options(1, append(addressesOf(9, 30), "slow", addressOf(1, 0))...)
				o.Resolve = func(ctx context.Context, _ string) ([]netip.Addr, error) {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				acquaintedWithin(t, 1500*time.Millisecond, seed, run(t, o, nil))
			})
		})
	}
}

func TestANameThatResolvesLateIsJoinedAtOnce(t *testing.T) {
	onHost(t, func(t *testing.T, h *host) {
		seed := h.start(1, nil)[0]
		o := h.options(1, "slow")
		o.Resolve = func(context.Context, string) ([]netip.Addr, error) {
			time.Sleep(600 * time.Millisecond)
			return []netip.Addr{seed.Address().Addr()}, nil
		}
		acquaintedWithin(t, time.Second, seed, run(t, o, nil))
	})
}

func TestSecondAddressesCauseOnlyOneExchangeAMinute(t *testing.T) {
	for name, greets := range map[string]bool{"greetings are answered": true, "greetings are lost": false} {
		t.Run(name, func(t *testing.T) {
			onHost(t, func(t *testing.T, h *host) {
				const n, minutes = 5, 2
				nodes := h.start(n, func(conf *memberlist.Config) {
					if withoutPushPull(conf); !greets {
						withoutGreetings(conf)
					}
				}, append(addressesOf(1, n), addressesOf(2, n)...)...)
				acquaintedWithin(t, 5*time.Second, nodes...)
				time.Sleep(2 * rejoinInterval)
				h.streams.Store(0)
				time.Sleep(minutes * time.Minute)
				if got := h.streams.Load(); got == 0 || got > n*minutes {
					t.Errorf("%d exchanges, want 1 to %d", got, n*minutes)
				}
			})
		})
	}
}

func TestLostPeersAreFoundAgainWhenTheSeedIsGone(t *testing.T) {
	onHost(t, func(t *testing.T, h *host) {
		nodes := h.start(3, nil, addressOf(1, 0))
		acquaintedWithin(t, 5*time.Second, nodes...)
		nodes[0].stop()
		nodes[2].socket().cut.Store(true)
		time.Sleep(5 * time.Minute) // memberlist forgets the dead
		if nodes[1].Size()+nodes[2].Size() > 0 {
			t.Fatal("the cut does not hold")
		}
		nodes[2].socket().cut.Store(false)
		acquaintedWithin(t, rejoinInterval+time.Second, nodes[1:]...)
	})
}

func TestAPeerThatHasLeftIsNotTriedAgain(t *testing.T) {
	onHost(t, func(t *testing.T, h *host) {
		nodes := h.start(2, nil, addressOf(1, 0))
		acquaintedWithin(t, 5*time.Second, nodes...)
		nodes[1].stop()
		time.Sleep(time.Minute)
		h.packets.Store(0)
		if time.Sleep(time.Minute); h.packets.Load() > 0 {
			t.Errorf("%d packets were sent", h.packets.Load())
		}
	})
}

func TestOnlyTheLatestLostPeersAreRememberedAndOnlyForADay(t *testing.T) {
	t.Parallel()
	lost, now, rng := lostPeers{}, time.Now(), options("a").Rand
	for i := range maxLost + 1 {
		lost.add(Peer{Address: netip.MustParseAddrPort(addressOf(1, i))}, now.Add(time.Duration(i)))
	}
	if _, first := lost[netip.MustParseAddrPort(addressOf(1, 0))]; first || len(lost) != maxLost {
		t.Errorf("%d are remembered; the first: %v", len(lost), first)
	}
	if today, later := lost.some(rng, now), lost.some(rng, now.Add(lostMemory+time.Second)); len(today) != lostPerSearch || len(later) > 0 {
		t.Errorf("tried today: %v; a day later: %v", today, later)
	}
}

func TestSidecarsThatStartTogetherOnASlowHostFormOneGroupAndCalmDown(t *testing.T) {
	onHost(t, func(t *testing.T, h *host) {
		const n = 15
		h.slowdown.Store(60) // the pings of a calm group take 40 % of the processor
		nodes := h.start(n, nil, addressesOf(1, n)...)
		acquaintedWithin(t, 40*time.Second, nodes...)
		packetsIn := func(seconds int) int64 {
			h.packets.Store(0)
			for range seconds {
				time.Sleep(time.Second)
				acquaintedWithin(t, 0, nodes...)
			}
			return h.packets.Load()
		}
		packetsIn(50)
		// A few late pings can cause a burst that ends by itself, so the count covers a whole minute.
		if got, calm := packetsIn(60), int64(60*2*n); got > calm*5/4 {
			t.Errorf("%d packets in a minute; a calm group sends %d", got, calm)
		}
	})
}

func TestASlowPeerStaysAndRaisesTheHealthScore(t *testing.T) {
	onHost(t, func(t *testing.T, h *host) {
		nodes := h.start(2, nil, addressOf(1, 0))
		acquaintedWithin(t, 5*time.Second, nodes...)
		time.Sleep(5 * time.Second)
		h.slowdown.Store(3000)
		for range 60 {
			time.Sleep(time.Second)
			acquaintedWithin(t, 0, nodes...)
		}
		if n := nodes[0]; n.HealthScore() < strainedScore || n.OnlyTCP() > 0 {
			t.Errorf("health score %d; %d pings are taken for blocked UDP", n.HealthScore(), n.OnlyTCP())
		}
		h.slowdown.Store(0)
		if time.Sleep(30 * time.Second); nodes[0].HealthScore() > 0 {
			t.Errorf("health score %d after the shortage", nodes[0].HealthScore())
		}
	})
}

func TestExchangesBackOffWhileDigestsStillDiffer(t *testing.T) {
	t.Parallel()
	var s mismatches
	pingsUntilDue := func() (n int) {
		for n = 1; !s.note(true); n++ {
		}
		return n
	}
	var got []int
	for range 6 {
		got = append(got, pingsUntilDue())
	}
	s.note(false)
	if got, want := append(got, pingsUntilDue()), []int{3, 6, 12, 24, 48, 48, 3}; !slices.Equal(got, want) {
		t.Errorf("exchanges after %v pings, want %v", got, want)
	}
}

func TestGreetingRoundTrips(t *testing.T) {
	t.Parallel()
	address := rapid.Custom(func(t *rapid.T) netip.AddrPort {
		size := rapid.SampledFrom([]int{4, 16}).Draw(t, "size")
		ip, _ := netip.AddrFromSlice(rapid.SliceOfN(rapid.Byte(), size, size).Draw(t, "ip"))
		return netip.AddrPortFrom(ip, rapid.Uint16().Draw(t, "port"))
	})
	testseed.Check(t, func(t *rapid.T) {
		g := greeting{to: address.Draw(t, "to"), owner: rapid.StringN(0, -1, 109).Draw(t, "owner")}
		if g.owner == "" {
			g.replyTo = address.Draw(t, "reply to")
		}
		if got, err := decode(encodeGreeting(g)); err != nil || !slices.Equal(got.greetings, []greeting{g}) {
			t.Fatalf("%+v arrives as %+v, %v", g, got, err)
		}
	})
}
