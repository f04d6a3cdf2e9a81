package secret_test

import (
	"testing"

	"outrider/scripting/secret"
)

// BenchmarkHarmlessNames judges a header and a cookie, as the record of each call does for those that it reads.
func BenchmarkHarmlessNames(b *testing.B) {
	for b.Loop() {
		if secret.Suspect("accept-language") || (secret.Names{}).Field("accept-language") || secret.Suspect("group") || (secret.Names{}).Cookie("group", "test") {
			b.Fatal("a harmless name counts as a credential")
		}
	}
}
