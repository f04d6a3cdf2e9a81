#!/bin/sh
# Runs make dist for this checkout into $1/new, and for the commit $2 into $1/$2, unless that is there.
set -eu
cd "$(dirname "$0")/../../.."
export PLATFORMS=linux/amd64
DIST=$1/new make --silent dist
[ ! -e "$1/$2/checksums.txt" ] || exit 0

source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git clone --quiet --no-checkout . "$source"
git -C "$source" checkout --quiet --detach "$2"
DIST=$1/$2 make --silent -C "$source" dist
