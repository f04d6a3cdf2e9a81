package proxy

import "testing"

func TestConnectionSchemesAreFoundInListsOfChallenges(t *testing.T) {
	for value, want := range map[string]bool{
		"NTLM": true, "negotiate": true, "Negotiate b2s=": true, `Basic realm="x", NTLM`: true, `Basic realm="a, \"b", NTLM`: true, "Basic x,Negotiate": true,
		"": false, "Basic x": false, `Basic realm="x, NTLM"`: false, `Digest ntlm=1, negotiate=2`: false, "Bearer NTLM": false, "NTLMv2 x": false, `Basic realm="\`: false, ",": false,
	} {
		if got := hasConnectionScheme([]byte(value)); got != want {
			t.Errorf("%q: %v, want %v", value, got, want)
		}
	}
}
