package config

import "testing"

func TestOnlyALocalAppWithAPortOfItsOwnIsLookedForOnOtherAddresses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"app: 127.0.0.1:3000":       true,
		"app: ':3000'":              true,
		"app: '*:3000'":             true,
		"app: shop:3000":            false,
		"app: unix:/run/app.sock":   false,
		"app: { command: [serve] }": false,

		"app: 127.0.0.1:3000\nlisten: 192.0.2.7:3000": false,
	} {
		if c, err := loadText(text); err != nil || c.AppHasOwnLocalPort() != want {
			t.Errorf("%s: want %v; the error is %v", text, want, err)
		}
	}
}
