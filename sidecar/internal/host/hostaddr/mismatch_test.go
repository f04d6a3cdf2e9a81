package hostaddr

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// row returns a line of a socket table, as Linux writes it.
func row(at netip.AddrPort, state string) string {
	var words []byte
	for word := range slices.Chunk(at.Addr().AsSlice(), 4) {
		words = fmt.Appendf(words, "%08X", binary.NativeEndian.Uint32(word))
	}
	return fmt.Sprintf("   0: %s:%04X 00000000:0000 %s 00000000:00000000\n", words, at.Port(), state)
}

func TestOnlyAnAppOnAnotherAddressIsAMismatch(t *testing.T) {
	t.Parallel()
	first := func() netip.Addr { return netip.MustParseAddr("192.0.2.7") }
	for _, c := range []struct{ expected, open, setting string }{
		{"127.0.0.1:3000", "0.0.0.0:80 192.0.2.7:3000", `"*:3000"`},
		{"127.0.0.1:3000", "[::ffff:192.0.2.7]:3000", `"*:3000"`},
		{"127.0.0.1:3000", "[2001:db8::1]:3000", `"[2001:db8::1]:3000"`},
		{"192.0.2.7:3000", "198.51.100.2:3000", `"198.51.100.2:3000"`},
		{"192.0.2.7:3000", "127.0.0.1:3000", `"127.0.0.1:3000" (every client then looks local`},
		{"192.0.2.7:3000", "[::1]:3000", `"[::1]:3000"`},
		{"192.0.2.7:3000", "127.0.0.1:3000 [::]:3000", ""},
		{"192.0.2.7:3000", "192.0.2.7:3000", ""},
		{"127.0.0.1:3000", "192.0.2.7:3001", ""},
		{"127.0.0.1:3000", "192.0.2.7:3000 127.0.0.1:3000", ""},
		{"127.0.0.1:3000", "[::]:3000", ""},
		{"127.0.0.1:3000", "", ""},
	} {
		rows := []string{"sl local_address\n"}
		for address := range strings.FieldsSeq(c.open) {
			rows = append(rows, row(netip.MustParseAddrPort(address), "0A"))
		}
		rows = append(rows, row(netip.MustParseAddrPort("192.0.2.7:3000"), "06")) // a closed connection
		m, found := explain(netip.MustParseAddrPort(c.expected), listeningOn(strings.NewReader(strings.Join(rows, "")), 3000), first)
		if found != (c.setting != "") || !strings.Contains(m.Remedy, c.setting) {
			t.Errorf("%+v: got %+v", c, m)
		}
	}
}

func FuzzParseSocket(f *testing.F) {
	for _, text := range []string{"0100007F:0BB8", "00000000000000000000000001000000:0050", "01:1", "0100007F00000000:1", ":"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if at := parseSocket(text); at.IsValid() && parseSocket(strings.Fields(row(at, "0A"))[1]) != at {
			t.Errorf("%q is %v, which does not survive a round trip", text, at)
		}
	})
}
