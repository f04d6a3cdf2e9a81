package jwt

import "testing"

// A second lookup would keep a new key of the issuer out for retryInterval.
func TestKeysThatArriveDuringACheckCauseNoFurtherLookup(t *testing.T) {
	k := newKeySource(Options{})
	k.finish()
	tried, arrived := k.set.Load(), new(keySet)
	k.set.Store(arrived)
	if k.wanted(tried) != nil {
		t.Error("a lookup began, although there are keys that the token was not checked with")
	}
	if k.wanted(arrived) == nil {
		t.Error("no lookup began for a token that the latest keys do not verify")
	}
}
