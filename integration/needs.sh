#!/bin/sh
# Checks the requirements of a make target, and reports all that are not met. Installs nothing.
# Arguments: tools and groups of tools.sh, `root`, and `dockerd` for access to a Docker daemon.
set -eu
. "$(dirname "$0")/tools.sh"

status=0
fail() {
	echo "$*" >&2
	status=1
}

tools=""
setup="make setup"
for group in cluster host; do
	case " $* " in *" $group "*) setup="make setup TOOLS=$group" ;; esac
done
for need in "$@"; do
	case $need in
	root) [ "$(id -u)" = 0 ] || fail "this target needs root, for network namespaces, mounts or packet filters" ;;
	dockerd) ! is_installed docker || docker version >/dev/null 2>&1 || fail "cannot reach the Docker daemon: start it, and run this as root or as a member of the group docker" ;;
	*) tools="$tools$(missing "$need")" ;;
	esac
done
# shellcheck disable=SC2086 # a list of words
packages=$(packages_of $tools)
[ -z "$tools" ] || fail "not installed:$tools. Run \`$setup\` as root${packages:+, or install these Debian packages:$packages}"
[ $status = 0 ] || echo "\`make test\` needs only Go." >&2
exit $status
