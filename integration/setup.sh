#!/bin/sh
# Installs the missing tools from Debian's packages, as root. Arguments: tools and groups of
# tools.sh. No service is started, and the servers that tests run themselves are disabled at boot.
# A tool that this release of Debian lacks is reported and left out.
set -eu
. "$(dirname "$0")/tools.sh"

guard=/usr/sbin/policy-rc.d

say() { echo "setup: $*" >&2; }

# installable prints those of the named tools whose packages apt has, each after a space, and reports the others.
installable() {
	# shellcheck disable=SC2046 # a list of words
	offered=$(available $(packages_of "$@"))
	for tool in "$@"; do
		for package in $(packages_of "$tool"); do
			if ! echo "$offered " | grep -qF " $package "; then
				say "this system has no package $package, so the tests that need it will fail"
				continue 2
			fi
		done
		printf ' %s' "$tool"
	done
}

# invoke-rc.d and deb-systemd-invoke ask policy-rc.d before they start a service; 101 forbids it.
# An existing guard is used when it forbids starting, and moved aside when not.
forbid_starting() {
	if [ -x "$guard" ]; then
		"$guard" nginx start >/dev/null 2>&1 || [ $? -ne 101 ] || return 0
	fi
	if [ -e "$guard" ]; then
		mv "$guard" "$guard.before-setup"
	fi
	trap allow_starting EXIT
	trap 'exit 130' INT
	trap 'exit 143' TERM
	printf '#!/bin/sh\nexit 101\n' >"$guard"
	chmod 755 "$guard"
}

allow_starting() {
	rm -f "$guard"
	if [ -e "$guard.before-setup" ]; then
		mv "$guard.before-setup" "$guard"
	fi
}

keep_from_boot() {
	command -v update-rc.d >/dev/null || return 0
	case " $* " in *" varnish "*) set -- "$@" varnishncsa ;; esac # its second service
	for package in "$@"; do
		service=${package%-server}
		[ "$package" != php-fpm ] || service=$(basename /etc/init.d/php*-fpm)
		if [ -e "/etc/init.d/$service" ]; then
			update-rc.d "$service" disable >/dev/null 2>&1 || say "could not disable $service: it may start at the next boot"
		fi
	done
}

# Installing the kernel's package would change what this machine boots.
unpack_kernel() (
	package=$(apt-cache depends linux-image-cloud-amd64 2>/dev/null | sed -n 's/^ *Depends: \(linux-image-.*\)/\1/p')
	if [ -z "$package" ]; then
		say "this system has no package linux-image-cloud-amd64; make memory needs Debian on amd64"
		return
	fi
	rm -rf "$kernel_folder" "$kernel_folder.new"
	install -d -o _apt "$kernel_folder.new"
	cd "$kernel_folder.new"
	apt-get download -qq "$package"
	dpkg-deb --extract ./*.deb files
	mv files "$kernel_folder"
	rm -r "$kernel_folder.new"
)

tools=$(missing "$@")
if [ -z "$tools" ]; then
	say "all tools are installed"
	exit 0
fi
if ! command -v apt-get >/dev/null; then
	# shellcheck disable=SC2086 # a list of words
	say "this system has no apt-get; install its equivalents of these Debian packages:$(packages_of $tools)"
	exit 1
fi
if [ "$(id -u)" -ne 0 ]; then
	say "run this as root, to install:$tools"
	exit 1
fi

apt-get update -qq
# apt-get update succeeds without a network.
if [ -z "$(available dpkg)" ]; then
	say "apt has no list of Debian's packages; check its sources and the network"
	exit 1
fi
# shellcheck disable=SC2086 # a list of words
tools=$(installable $tools)
if [ -z "$tools" ]; then
	say "all other tools are installed"
	exit 0
fi

say "installing$tools"
forbid_starting
# shellcheck disable=SC2086
packages=$(packages_of $tools)
# shellcheck disable=SC2086 # a list of words
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $packages >/dev/null
# shellcheck disable=SC2086
keep_from_boot $packages
case "$tools " in *" kernel "*) unpack_kernel ;; esac
