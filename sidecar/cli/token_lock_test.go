package cli

import (
	"slices"
	"testing"

	"outrider/integration/tools/poll"
	"outrider/sidecar/config"
)

func TestATokenFileCountsOnlyWhileItsListenerIsOpen(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	const address = "127.0.0.1:2"
	token, err := new(adminToken).load(config.Admin{Listen: address})
	if err != nil {
		t.Fatal(err)
	}
	if err := token.Publish(); err != nil {
		t.Fatal(err)
	}
	if all := publishedAddresses(); !slices.Contains(all, address) {
		t.Errorf("the addresses are %v", all)
	}
	token.Withdraw()
	// A child of another test shares the lock between its fork and exec.
	poll.Until(t, "the address is not listed", func() bool { return !slices.Contains(publishedAddresses(), address) })

	// Sidecars of earlier releases hold no lock.
	if got, err := publishedToken(address); err != nil || got != token.Text {
		t.Errorf("the token of the address is %q: %v", got, err)
	}
}
