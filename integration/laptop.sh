#!/bin/sh
# Runs a command under the conditions of a laptop with macOS, which are stricter than those of a Linux
# server: it has no privileges, loopback has only 127.0.0.1 and ::1, and the temporary folder has a path
# of 49 characters that leads through a symbolic link.
#
# A user namespace takes the privileges away, so that the command can still use the clone and Go's caches.
set -eu
. "$(dirname "$0")/tools.sh"
"$(dirname "$0")/needs.sh" root ip unshare
go mod download # the namespace has no network

top=$(mktemp -d /tmp/XXXXXX)
trap 'rm -rf "$top"' EXIT
mkdir -p "$top/private/var"
ln -s private/var "$top/var"
export TMPDIR="$top/var/folders/zz/zyxvpxvq6csfxvn_n00/T/"
mkdir -p "$TMPDIR"

unshare --net sh -ec '
	ip link set lo up
	ip address delete 127.0.0.1/8 dev lo
	ip address add 127.0.0.1/32 dev lo
	exec unshare --map-user=501 --map-group=20 "$@"' sh "$@"
