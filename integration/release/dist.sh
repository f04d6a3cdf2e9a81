#!/bin/sh
# Builds a release: an archive for each platform, packages for Linux, lists of the modules in each
# program (CycloneDX), and checksums.
#
#   DIST       the folder, default: dist
#   PLATFORMS  default: linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
#   VERSION    default: what version.sh prints
set -eu
cd "$(dirname "$0")/../.."
nfpm="go run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1"
sbom="go run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0"

REVISION=$(git rev-parse --short=7 HEAD)
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
VERSION=${VERSION:-$(integration/release/version.sh)}
MAINTAINER=${MAINTAINER:-$(git log -1 --format='%an <%ae>')}
HOMEPAGE=$(go list -m | sed -n 's,/v[0-9][0-9]*$,,; s,.*/,https://&,p') # empty before make module
export VERSION REVISION MAINTAINER HOMEPAGE SOURCE_DATE_EPOCH

dist=${DIST:-$PWD/dist}
rm -f "$dist"/outrider_* "$dist/checksums.txt"
work=$dist/work
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
mkdir -p "$work"
go run ./integration/release/build "$work/here"

for platform in ${PLATFORMS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}; do
	os=${platform%/*} arch=${platform#*/}
	name=outrider_${VERSION#v}_${os}_$arch
	echo "$name"
	TARGETOS=$os TARGETARCH=$arch go run ./integration/release/build "$work/outrider"
	$sbom bin -json -std -licenses -assert-licenses -noserial -notimestamp -version "$VERSION" -output "$dist/$name.cdx.json" "$work/outrider" 2>"$work/log" || { cat "$work/log" >&2; exit 1; }
	# The tool does not recognize two license files, and takes Go's for a similar one.
	sed -i -E -e 's/"BSD-Source-Code"/"BSD-3-Clause"/' \
		-e 's#^( *)"name": "github.com/(dop251/goja|hashicorp/go-metrics)",$#&\n\1"licenses": [{ "license": { "id": "MIT" } }],#' "$dist/$name.cdx.json"

	# To be unpacked in /usr/local, which the systemd units name.
	GOOS=$os DESTDIR=$work/$name.root PREFIX=/usr/local integration/release/install.sh "$work/outrider" "$work/here"
	mv "$work/$name.root/usr/local" "$work/$name"
	cp LICENSE THIRD_PARTY_NOTICES integration/deploy/systemd/outrider.yaml "$work/$name"
	sed -e 's,](docs/,](share/doc/outrider/docs/,g' -e 's,](scripts/examples,](share/doc/outrider/scripts/examples,g' \
		-e 's,](integration/deploy),](share/outrider),g' -e 's,](integration/examples),](share/outrider/app-tests),g' README.md >"$work/$name/README.md"
	tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --mtime="@$SOURCE_DATE_EPOCH" -c "$name" | gzip -n >"$dist/$name.tar.gz"

	[ "$os" = linux ] || continue
	GOOS=$os DESTDIR=$work/tree-$arch PREFIX=/usr integration/release/install.sh "$work/outrider" "$work/here"
	for format in deb rpm apk; do
		ARCH=$arch TREE=$work/tree-$arch $nfpm package --config integration/release/nfpm.yaml --packager "$format" --target "$dist/$name.$format" >"$work/log" 2>&1 || { cat "$work/log" >&2; exit 1; }
	done
done
cd "$dist"
sha256sum outrider_* >checksums.txt
