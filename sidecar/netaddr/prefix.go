package netaddr

import (
	"strconv"
	"strings"
)

// SRVPrefix marks the name of SRV records in a configuration.
const SRVPrefix = "srv:"

// CutPrefix returns what follows [UnixPrefix] or [SRVPrefix] in an address. It returns "" and false if
// the address lacks the prefix or a port follows it: "srv:8080" is a host named srv.
func CutPrefix(address, prefix string) (rest string, found bool) {
	rest, found = strings.CutPrefix(address, prefix)
	if !found {
		return "", false
	}
	if _, err := strconv.ParseUint(rest, 10, 16); err == nil {
		return "", false
	}
	return rest, true
}
