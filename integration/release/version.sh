#!/bin/sh
# Prints the version of the archives and packages of the current commit: that of its tag, or else that
# of the source with date and commit, so that package managers take a later commit for an upgrade.
#
# With a tag as $1, it prints that tag's version. It fails unless the source has the same one, and Go accepts the
# tag for the path of a published module.
set -eu
file=sidecar/cli/version.txt
source=$(cat "$file")

# check_module fails if the module is published under the path of another major version.
check_module() {
	path=$(sed -n 's/^module //p' go.mod) major=${source%%.*}
	case $major:$path in
	[01]:* | *:*/v"$major") ;;
	*/*)
		echo "Go accepts the tag $1 only if the module path ends in /v$major, but it is $path: run make module again, and tag the new commit" >&2
		exit 1
		;;
	esac
}

if [ $# -gt 0 ]; then
	case $1 in
	"v$source" | "v$source"-?*)
		check_module "$1"
		echo "${1#v}"
		;;
	*)
		echo "the tag is $1, but $file says $source: change that file and tag the new commit, or use the tag v$source" >&2
		exit 1
		;;
	esac
elif tag=$(git describe --tags --exact-match --match 'v[0-9]*' 2>/dev/null); then
	echo "${tag#v}"
else
	TZ=UTC git log -1 --abbrev=7 --date=format-local:%Y%m%d%H%M%S --format="$source+%cd.%h"
fi
