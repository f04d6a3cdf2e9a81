package outbound

import (
	"fmt"
	"testing"

	"outrider/sidecar/config"
)

func TestAServiceHasTheAliasesOfItsListenerInTheHostsFile(t *testing.T) {
	const hosts = "127.0.0.1 localhost\n127.61.0.2\tApp  o # old\n#127.61.0.2 gone\n127.61.0.20 other\n127.61.0.2\n::1 six"
	for address, want := range map[string]string{
		"127.61.0.2:3000": "[127.61.0.2:3000 app:3000 o:3000]", "[::1]:80": "[[::1]:80 six:80]", "localhost:80": "[localhost:80]", "": "[]",
	} {
		if got := fmt.Sprint(callHosts(config.Call{Name: "my-app", Address: address}, hosts)); got != want {
			t.Errorf("%q: got %s, want %s", address, got, want)
		}
	}
}
