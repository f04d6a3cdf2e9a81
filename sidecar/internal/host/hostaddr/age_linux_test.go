package hostaddr

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"outrider/integration/testkit/poll"
)

func TestTheNetworkAgesButIsYoungerThanTheBoot(t *testing.T) {
	first := NetworkAge()
	poll.Until(t, "the age grows", func() bool { return NetworkAge() > first })
	var sinceBoot unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &sinceBoot); err != nil || first > time.Duration(sinceBoot.Nano()) {
		t.Errorf("the network is %v old, %v after the boot: %v", first, time.Duration(sinceBoot.Nano()), err)
	}
}
