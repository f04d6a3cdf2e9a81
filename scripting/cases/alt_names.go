package cases

import (
	"fmt"
	"net/netip"
	"strings"

	"outrider/scripting"
)

// parseAltNames reads the alternative names of a certificate as OpenSSL takes them: "DNS:a, IP:192.0.2.7".
func parseAltNames(text string) (names scripting.TLS, err error) {
	if text == "" {
		return names, nil
	}
	for item := range strings.SplitSeq(text, ",") {
		kind, name, _ := strings.Cut(strings.TrimSpace(item), ":")
		switch addr, err := netip.ParseAddr(name); {
		case name != "" && (kind == "DNS" || kind == "URI"):
			names.Names = append(names.Names, name)
		case name != "" && kind == "email":
			names.Emails = append(names.Emails, name)
		case err == nil && kind == "IP":
			names.IPs = append(names.IPs, addr.Unmap().String())
		default:
			return names, fmt.Errorf("altNames has %q; write names such as DNS:web.example, URI:spiffe://shop/web, email:ann@example.com, IP:192.0.2.7", strings.TrimSpace(item))
		}
	}
	return names, nil
}

// altNamesOf is the reverse of parseAltNames.
func altNamesOf(t *scripting.TLS) string {
	var items []string
	for _, name := range t.Names {
		kind := "DNS:"
		if strings.Contains(name, ":") {
			kind = "URI:"
		}
		items = append(items, kind+name)
	}
	for _, email := range t.Emails {
		items = append(items, "email:"+email)
	}
	for _, ip := range t.IPs {
		items = append(items, "IP:"+ip)
	}
	return strings.Join(items, ", ")
}
