//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// farHost is this host with a delay: its packets come back late, with source and destination swapped. On loopback,
// a handshake is too short for a stop to meet it, and not every kernel has netem.
const farHost = "10.9.0.2"

// openLink makes farHost reachable.
func openLink(roundTrip time.Duration) (closeLink func(), err error) {
	device, err := openDevice()
	if err != nil {
		return nil, fmt.Errorf("create a TUN device: %w", err)
	}
	type packet struct {
		due  time.Time
		data []byte
	}
	onTheWay := make(chan packet, 1<<14)
	var tasks sync.WaitGroup
	tasks.Go(func() {
		defer close(onTheWay)
		for p := make([]byte, 1500); ; {
			n, err := device.Read(p)
			if err != nil {
				return
			}
			if version := p[0] >> 4; version == 4 {
				onTheWay <- packet{time.Now().Add(roundTrip / 2), slices.Concat(p[:12], p[16:20], p[12:16], p[20:n])}
			}
		}
	})
	tasks.Go(func() {
		for p := range onTheWay {
			time.Sleep(time.Until(p.due))
			_, _ = device.Write(p.data)
		}
	})
	return func() {
		device.Close()
		tasks.Wait()
	}, nil
}

func openDevice() (*os.File, error) {
	request, err := unix.NewIfreq("far")
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	if err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err == nil {
		err = exec.Command("sh", "-ec", "ip link set lo up; ip address add 10.9.0.1/24 dev far; ip link set far txqueuelen 10000 up").Run()
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "far"), nil
}
