#!/bin/sh
# Builds the node's programs into the user's cache folder, unless they are there, and prints the folder.
set -eu
cd "$(dirname "$0")"

sources=$(cat go.mod go.sum ./*/main.go | sha256sum | cut -c1-12)
folder=${XDG_CACHE_HOME:-$HOME/.cache}/outrider/cluster/$sources
if [ ! -d "$folder" ]; then
	version=$(go list -m -f '{{.Version}}' k8s.io/kubernetes)
	minor=$(echo "$version" | cut -d. -f2)
	echo "building Kubernetes $version and CoreDNS into $folder; this takes about ten minutes, once" >&2
	stamp=k8s.io/component-base/version
	# Without inlining and debug information the build is faster.
	CGO_ENABLED=0 go build -gcflags='all=-l -dwarf=false' -o "$folder.new/" \
		-ldflags="-s -w -X $stamp.gitVersion=$version -X $stamp.gitMajor=1 -X $stamp.gitMinor=$minor" ./kube ./coredns
	mv "$folder.new" "$folder"
fi
echo "$folder"
