#!/bin/sh
# Prints the version of the archives and packages of the current commit: that of its tag, or else that
# of the source with date and commit, so that package managers take a later commit for an upgrade.
#
# With a tag as $1, it prints that tag's version. It then fails unless the source has the same one.
# For either kind of tag, it fails if Go would reject it for the path of a published module.
set -eu
file=sidecar/cli/version.txt
source=$(cat "$file")

# version_of prints the version of a tag, unless the module is published under the path of another major version.
version_of() {
	path=$(sed -n 's/^module //p' go.mod) version=${1#v}
	major=${version%%.*}
	case $major:$path in
	[01]:* | *:*/v"$major") ;;
	*/*)
		echo "Go accepts the tag $1 only if the module path ends in /v$major, but it is $path: run make module again, and tag the new commit" >&2
		exit 1
		;;
	esac
	echo "$version"
}

if [ $# -gt 0 ]; then
	case $1 in
	"v$source" | "v$source"-?*) version_of "$1" ;;
	*)
		echo "the tag is $1, but $file says $source: change that file and tag the new commit, or use the tag v$source" >&2
		exit 1
		;;
	esac
elif tag=$(git describe --tags --exact-match --match 'v[0-9]*' 2>/dev/null); then
	version_of "$tag"
else
	TZ=UTC git log -1 --abbrev=7 --date=format-local:%Y%m%d%H%M%S --format="$source+%cd.%h"
fi
