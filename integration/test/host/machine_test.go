//go:build integration && linux

package host

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

var (
	image   = flag.String("image", "", "the folder that image.sh has filled")
	newDist = flag.String("dist", "", "the output of make dist to test")
	oldDist = flag.String("old-dist", "", "that of the release to upgrade from")
)

// These are paths inside the machine.
const (
	share      = "/share"
	newPackage = share + "/new.deb"
	oldPackage = share + "/old.deb"
	testBinary = "/usr/local/bin/host.test"
	passedFile = "/passed" // below share
)

// runMachine runs the tests in a virtual machine, and returns an error unless they pass. Its disk stays unchanged.
func runMachine() error {
	folder, err := os.MkdirTemp("", "host")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	if err := fillShare(folder); err != nil {
		return fmt.Errorf("%w; run make host", err)
	}
	qemu := exec.Command("qemu-system-x86_64", "-nodefaults", "-nic", "none", "-display", "none", "-serial", "stdio", "-no-reboot",
		"-accel", "tcg", "-cpu", "qemu64", "-smp", "2", "-m", "4G", "-device", "virtio-rng-pci",
		"-drive", "file=disk,format=raw,if=virtio,snapshot=on", "-virtfs", "local,mount_tag=share,security_model=none,path="+folder,
		"-kernel", "vmlinuz", "-initrd", "initrd",
		"-append", "root=/dev/vda rw console=ttyS0 quiet loglevel=1 panic=-1 mitigations=off init_on_alloc=0 cryptomgr.notests tsc=reliable")
	qemu.Dir, qemu.Stdout, qemu.Stderr = *image, os.Stdout, os.Stderr
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := qemu.Run(); err != nil {
		return fmt.Errorf("run QEMU: %w", err)
	}
	if _, err := os.Stat(folder + passedFile); err != nil {
		return errors.New("the tests in the virtual machine have failed")
	}
	return nil
}

// fillShare writes the files that the machine sees in share.
func fillShare(folder string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	for name, pattern := range map[string]string{
		"tests": self, "new.deb": *newDist + "/*_amd64.deb", "old.deb": *oldDist + "/*_amd64.deb", "Dockerfile": "../../../Dockerfile",
	} {
		found, _ := filepath.Glob(pattern)
		if len(found) != 1 {
			return fmt.Errorf("there is no single %s", pattern)
		}
		if output, err := exec.Command("cp", found[0], filepath.Join(folder, name)).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, output)
		}
	}
	run := fmt.Sprintf("#!/bin/sh\ninstall %s/tests %s\n%s=tests xargs -0 -a %[1]s/arguments %[2]s\n", share, testBinary, roleVariable)
	return errors.Join(os.Chmod(folder, 0o755), os.WriteFile(folder+"/run", []byte(run), 0o755),
		os.WriteFile(folder+"/arguments", []byte(strings.Join(os.Args[1:], "\x00")), 0o644))
}
