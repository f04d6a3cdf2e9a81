package record

import "testing"

func TestARememberedNameVouchesForNoOther(t *testing.T) {
	var names plainNames
	for range 2 {
		// The three names have the same place.
		if !names.has("tween", isCredential) || names.has("token", isCredential) || !names.has("train", isCredential) {
			t.Fatal("only token suggests a credential")
		}
	}
}
