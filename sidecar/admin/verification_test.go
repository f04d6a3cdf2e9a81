package admin

import (
	"sync/atomic"
	"testing"
)

func TestResetOfVerifyNeedsTheTokenEvenOnLoopback(t *testing.T) {
	var resets atomic.Int64
	address := serve(t, Handler(Options{Sidecar: &far{}, Token: token, Loopback: true, Log: silent(), ResetVerify: func() { resets.Add(1) }}))
	if err := (Client{Address: address}).ResetVerify(t.Context()); err == nil || resets.Load() != 0 {
		t.Errorf("without the token: %d resets, %v", resets.Load(), err)
	}
	if err := (Client{Address: address, Token: token}).ResetVerify(t.Context()); err != nil || resets.Load() != 1 {
		t.Errorf("with the token: %d resets, %v", resets.Load(), err)
	}
}
