//go:build integration && linux

package memory

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

const (
	cgroups = "/sys/fs/cgroup"
	disk    = "/disk"
)

// The source addresses of clients. Packets to the distant one take 40 ms, on a link of 1 Gbit/s.
const near, distant = "127.0.0.2", "127.0.0.3"

// runGuest sets up the virtual machine, runs the tests, and turns it off.
func runGuest(m *testing.M) {
	if os.Getpid() != 1 {
		panic(roleVariable + " is only for the first process of the virtual machine")
	}
	mount("proc", "/proc", "proc")
	mount("sysfs", "/sys", "sysfs")
	mount("devtmpfs", "/dev", "devtmpfs")
	mount("tmpfs", "/tmp", "tmpfs")
	mount("cgroup2", cgroups, "cgroup2")
	write(cgroups+"/cgroup.subtree_control", "+memory +io")
	must(unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 1 << 18, Max: 1 << 18}))
	loadModules()
	setUpNetwork()
	setUpDisk()
	writeContent()
	debug.SetGCPercent(400)
	fmt.Print("Linux ", read("/proc/sys/kernel/osrelease"))
	os.Args = append(os.Args[:1], strings.Split(read(argumentsFile), "\n")...)
	if m.Run() == 0 {
		fmt.Println(passed)
	}
	unix.IoctlSetInt(unix.Stdout, unix.TCSBRK, 1) // waits until the console has all output
	must(unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART))
}

func loadModules() {
	paths, _ := filepath.Glob("/modules/*")
	for _, path := range paths {
		file, err := os.Open(path)
		must(err)
		parameters, flags := "", 0
		if strings.Contains(path, "brd") {
			parameters = "rd_nr=1 rd_size=2000000" // KiB
		}
		if filepath.Ext(path) != ".ko" {
			flags = unix.MODULE_INIT_COMPRESSED_FILE
		}
		must(unix.FinitModule(int(file.Fd()), parameters, flags))
		file.Close()
	}
}

func setUpNetwork() {
	// Clients and backends share this kernel, so its totals are raised. The sizes for each socket stay the defaults.
	write("/proc/sys/net/ipv4/tcp_mem", "800000 850000 900000")
	write("/proc/sys/net/ipv4/ip_local_port_range", "10000 65000")
	write("/proc/sys/net/ipv4/tcp_no_metrics_save", "1") // or a test would depend on those before it
	for _, command := range []string{
		"ip link set lo up",
		"tc qdisc add dev lo root handle 1: prio bands 4",
		"tc qdisc add dev lo parent 1:4 netem delay 40ms rate 1gbit limit 6000",
		"tc filter add dev lo parent 1: protocol ip u32 match ip dst " + distant + " flowid 1:4",
	} {
		must(run(strings.Fields(command)...))
	}
}

// setUpDisk puts the program on a block device, so that its code is charged to its cgroup, and can be evicted.
// The device is a RAM disk, since the clock would jump ahead during each wait for a disk of the host.
func setUpDisk() {
	must(run("mke2fs", "-q", "-t", "ext4", "-O", "^has_journal,^metadata_csum", "-N", "4000", "/dev/ram0"))
	mount("/dev/ram0", disk, "ext4")
	must(copyFile("/bin/outrider", disk+"/outrider"))
}

func mount(source, target, kind string) {
	must(os.MkdirAll(target, 0o755))
	must(unix.Mount(source, target, kind, 0, ""))
}

func read(path string) string {
	text, err := os.ReadFile(path)
	must(err)
	return string(text)
}

func write(path, text string) { must(os.WriteFile(path, []byte(text), 0o644)) }

// must ends all tests if the machine cannot be set up.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
