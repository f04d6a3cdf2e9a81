package budget

import "testing"

func TestReservationsTakeTheLimitAndItsReserve(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		if !h.Reserve(18*mib) || h.Contended() != 0 || h.Reserve(1) {
			t.Fatal("the limit and its reserve are not 18 MiB")
		}
		if h.pass(shortAfterRefusal - tick); h.Contended() != 18*mib {
			t.Errorf("%d bytes are contended just after a refusal", h.Contended())
		}
		if h.pass(tick); h.Contended() != 0 {
			t.Errorf("%d bytes are still contended", h.Contended())
		}
	})
}

func TestEachSignOfAShortageHasItsThreshold(t *testing.T) {
	for name, c := range map[string]struct {
		sign func(*Budget) bool
		from int64 // The sign shows when requests take more than this.
	}{
		"short":         {(*Budget).IsShort, 6 * mib},
		"full":          {func(b *Budget) bool { return !b.Fits(mib) }, 11 * mib},
		"low reserve":   {(*Budget).ReserveIsLow, 17*mib + requestCost - 1},
		"overcommitted": {(*Budget).Overcommitted, 20 * mib},
	} {
		withLimit(t, 16*mib, func(t *testing.T, h *host) {
			h.ReserveIdle(4 * mib)
			h.Charge(c.from)
			before := c.sign(h.Budget)
			if h.Charge(1); before || !c.sign(h.Budget) {
				t.Errorf("%s: %t at %d bytes, and %t above", name, before, c.from, c.sign(h.Budget))
			}
		})
	}
}

func TestIdleConnectionsGetHalfOfTheLimit(t *testing.T) {
	for limit, most := range map[int64]int64{16 * mib: 8 * mib, 1: minIdleBytes} {
		withLimit(t, limit, func(t *testing.T, h *host) {
			if !h.ReserveIdle(most) || h.ReserveIdle(1) {
				t.Errorf("of %d bytes, they do not get exactly %d", limit, most)
			}
			if h.ReleaseIdle(1); !h.ReserveIdle(1) {
				t.Error("released memory is not available")
			}
		})
	}
}

func TestEachPeerIsPromisedAThirdOfWhatOthersLeave(t *testing.T) {
	withLimit(t, 54*mib, func(t *testing.T, h *host) {
		first := h.Promise(0, 54*mib)
		if again, second := h.Promise(first, mib), h.Promise(0, 54*mib); first != 3*mib || again != 0 || second != 2*mib {
			t.Errorf("the first peer gets %d and %d bytes, the second %d", first, again, second)
		}
		h.Charge(54*mib - 100)
		if got := h.Promise(0, mib); got != 100 {
			t.Errorf("with 100 bytes left, a peer gets %d", got)
		}
	})
}

func TestShareHasItsPartOfTheLimitAndAQuarterOfThatIsGuaranteed(t *testing.T) {
	withLimit(t, 16*mib, func(t *testing.T, h *host) {
		for s, size := range map[*Share]int64{&h.Bodies: 4 * mib, &h.Parsed: 8 * mib, &h.Subrequests.share: 4 * mib, &h.Copies: 2 * mib} {
			if !s.Reserve(size) || s.Reserve(1) || s.Taken() != size || h.used() != size {
				t.Fatalf("a share of %d bytes has taken %d", size, s.Taken())
			}
			s.Release(size)
			h.Charge(18 * mib)
			if !s.Reserve(size/4) || s.Reserve(1) {
				t.Errorf("without a reserve, a share of %d bytes has taken %d", size, s.Taken())
			}
			s.Release(size / 4)
			h.Release(18 * mib)
		}
		if h.SetLimit(0, maxWait); !h.Bodies.Reserve(1 << 40) {
			t.Error("a share has a limit although the budget has none")
		}
	})
}

func TestSpareMemoryIsRefusedBeforeRequestsWouldNotice(t *testing.T) {
	for used, most := range map[int64]int64{0: 4 * mib, 6 * mib: 2 * mib, 12 * mib: mib, 16 * mib: 0} {
		withLimit(t, 16*mib, func(t *testing.T, h *host) {
			h.Charge(used)
			wasShort := h.IsShort()
			if !h.Compared.Reserve(most) || h.Compared.Reserve(1) {
				t.Errorf("beside %d bytes, it is not exactly %d", used, most)
			}
			if h.Contended() != 0 || h.IsShort() != wasShort {
				t.Errorf("beside %d bytes, it causes a shortage", used)
			}
		})
	}
}
