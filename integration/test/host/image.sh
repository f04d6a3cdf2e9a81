#!/bin/sh
# Builds the disk, kernel and initrd of a Debian 13 host in the folder $1, unless they are up to date. The packages
# come from the mirror that apt uses here. After booting, the host runs /share/run and powers off.
set -eu
script=$(realpath "$0")
mkdir -p "$1"
cd "$1"
! cmp -s "$script" built-by || exit 0
rm -rf --one-file-system built-by root

# shellcheck disable=SC2016 # apt expands it
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -1)
mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/locale/*' \
	--include=linux-image-amd64,tiny-initramfs,systemd-sysv,udev,dbus,dbus-user-session,libpam-systemd,login,apparmor \
	--include=docker.io,docker-cli,docker-buildx,docker-compose,iptables,nftables \
	--include=podman,podman-compose,crun,netavark,aardvark-dns,passt,uidmap,catatonit \
	--include=busybox-static,curl,ca-certificates,iproute2,procps,logrotate \
	trixie root "deb ${mirror:?apt knows no mirror of Debian; run apt-get update} trixie main"

echo host >root/etc/hostname
echo '127.0.0.1 localhost host' >root/etc/hosts
echo 'nameserver 192.0.2.2' >root/etc/resolv.conf # its own address, where nothing answers
mkdir root/share
echo 'share /share 9p trans=virtio,msize=512000 0 0' >root/etc/fstab

# This user runs rootless Podman.
chroot root useradd --create-home --uid 1000 --shell /bin/bash dev
install -D /dev/null root/var/lib/systemd/linger/dev

cat >root/etc/systemd/system/tests.service <<'UNIT'
[Unit]
RequiresMountsFor=/share
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate

[Service]
Environment=HOME=/root
# Rootless Podman needs a default route. This one leads nowhere.
ExecStartPre=ip link add eth0 up type dummy
ExecStartPre=ip address add 192.0.2.2/24 dev eth0
ExecStartPre=ip route add default via 192.0.2.1
ExecStart=/share/run
StandardOutput=file:/dev/ttyS0

[Install]
WantedBy=multi-user.target
UNIT
chroot root systemctl --quiet enable tests
chroot root systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer logrotate.timer \
	podman-auto-update.timer podman-auto-update.service serial-getty@ttyS0

cp root/boot/vmlinuz-* vmlinuz
chroot root mktirfs -o /initrd -m no -M no --include-modules=virtio_pci,virtio_blk,crc32c_generic,ext4 "$(ls root/usr/lib/modules)"
mv root/initrd initrd
mke2fs -q -F -t ext4 -d root disk 12G
rm -rf --one-file-system root
cp "$script" built-by
