//go:build !portable

package stream

import (
	"encoding/binary"
	"net"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"

	"outrider/sidecar/netaddr"
)

// sockaddr is an address in the kernel's format. The formats have different lengths, and all
// begin with the family.
type sockaddr struct {
	_ [0]uint32 // the alignment that the IPv6 format needs
	unix.RawSockaddrUnix
}

// newSockaddr converts addr and returns how many bytes of the result are valid.
func newSockaddr(addr netaddr.Addr) (sa sockaddr, length uintptr) {
	if path := addr.Path(); path != "" {
		return newUnixSockaddr(path)
	}
	binary.BigEndian.PutUint16(sa.port(), addr.AddrPort().Port())
	ip := addr.AddrPort().Addr().Unmap()
	if ip.Is4() {
		v4 := sa.v4()
		v4.Family, v4.Addr = unix.AF_INET, ip.As4()
		return sa, unix.SizeofSockaddrInet4
	}
	v6 := sa.v6()
	v6.Family, v6.Addr = unix.AF_INET6, ip.As16()
	if zone, err := net.InterfaceByName(ip.Zone()); err == nil {
		v6.Scope_id = uint32(zone.Index)
	}
	return sa, unix.SizeofSockaddrInet6
}

// newUnixSockaddr returns the address of a Unix domain socket. A path in the file system ends with
// a NUL; a name in the abstract namespace begins with one, in place of @ (Linux, unix(7)).
func newUnixSockaddr(path string) (sa sockaddr, length uintptr) {
	sa.Family = unix.AF_UNIX
	n := copy(unsafe.Slice((*byte)(unsafe.Pointer(&sa.Path[0])), len(sa.Path)-1), path)
	if path[0] == '@' {
		sa.Path[0] = 0
		n--
	}
	return sa, unsafe.Offsetof(sa.Path) + uintptr(n) + 1
}

func (sa *sockaddr) family() uint16 { return sa.Family }

// addrPort returns the zero value if the address is of another family.
func (sa *sockaddr) addrPort() netip.AddrPort {
	port := binary.BigEndian.Uint16(sa.port())
	switch sa.Family {
	case unix.AF_INET:
		return netip.AddrPortFrom(netip.AddrFrom4(sa.v4().Addr), port)
	case unix.AF_INET6:
		return netip.AddrPortFrom(netip.AddrFrom16(sa.v6().Addr).Unmap(), port)
	}
	return netip.AddrPort{}
}

// port returns the bytes of the port, in network byte order.
func (sa *sockaddr) port() []byte { return (*[2]byte)(unsafe.Pointer(&sa.v4().Port))[:] }

func (sa *sockaddr) v4() *unix.RawSockaddrInet4 {
	return (*unix.RawSockaddrInet4)(unsafe.Pointer(&sa.RawSockaddrUnix))
}

func (sa *sockaddr) v6() *unix.RawSockaddrInet6 {
	return (*unix.RawSockaddrInet6)(unsafe.Pointer(&sa.RawSockaddrUnix))
}
