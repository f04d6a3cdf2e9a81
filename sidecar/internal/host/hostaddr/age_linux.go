package hostaddr

import (
	"encoding/binary"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// NetworkAge returns the time since this network namespace has got its first address, that of loopback; 0 if that is unknown.
func NetworkAge() time.Duration {
	const unit = 10 * time.Millisecond // of struct ifa_cacheinfo, which counts from the boot
	var now unix.Timespec
	dump, err := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_INET)
	if err != nil || unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) != nil {
		return 0
	}
	addresses, _ := syscall.ParseNetlinkMessage(dump)
	for _, address := range addresses {
		attributes, _ := syscall.ParseNetlinkRouteAttr(&address) // none for the message that ends the dump
		for _, a := range attributes {
			var info unix.IfaCacheinfo
			if _, err := binary.Decode(a.Value, binary.NativeEndian, &info); err == nil && a.Attr.Type == syscall.IFA_CACHEINFO {
				age := int32(uint32(time.Duration(now.Nano())/unit) - info.Cstamp) // both wrap around
				return time.Duration(age).Abs() * unit
			}
		}
	}
	return 0
}
