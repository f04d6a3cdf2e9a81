package proxy

import (
	"slices"
	"testing"

	"outrider/integration/testkit/reuse"
)

func TestAReusedExchangeKeepsOnlyEmptyBuffers(t *testing.T) {
	x := new(exchange)
	want := []string{".server", ".upload.x", ".translator"} // a translator zeroes itself before each use
	if got := reuse.Survivors(x, x.forget); !slices.Equal(got, want) {
		t.Errorf("%v survive, want only %v", got, want)
	}
}
