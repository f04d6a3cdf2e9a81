#!/bin/sh
# Prints the licenses of all modules that are linked into the program, on any platform. It fails if a
# license is unknown, or is not in the list below. `make notices` writes the result to THIRD_PARTY_NOTICES.
set -eu
cd "$(dirname "$0")/../.."
allowed=Apache-2.0,BSD-2-Clause,BSD-3-Clause,CC0-1.0,ISC,LicenseRef-MIT-Lucent,MIT,MPL-2.0
export CGO_ENABLED=0 GOFLAGS=-tags=grpcnotrace LC_ALL=C

work=$(mktemp -d)
trap 'chmod -R u+w "$work"; rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
GOBIN=$work go install github.com/google/go-licenses/v2@v2.0.1

# licenses runs the tool, which warns of every assembly file.
licenses() {
	"$work/go-licenses" "$@" --ignore "$(go list -m)" ./sidecar 2>"$work/log" || { grep -v 'non-Go code\|\.s$' "$work/log" >&2; exit 1; }
}

# The tool identifies Lucent's license of ftoa, but has no rule for saving it.
goja=github.com/dop251/goja
mkdir -p "$work/all/$goja"
cp -R --no-preserve=mode "$(go list -m -f '{{.Dir}}' $goja)/ftoa" "$work/all/$goja"

for os in linux darwin; do
	export GOOS=$os
	licenses check --allowed_licenses "$allowed"
	licenses save --ignore "$goja/ftoa" --save_path "$work/$os"
	cp -R --no-preserve=mode "$work/$os/." "$work/all"
	go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}{{end}}{{end}}' ./sidecar >>"$work/modules"
done

heading() { printf '\n================================================================================\n%s\n\n' "$1"; }

cat <<END
Outrider contains Go's standard library and the Go modules below, all unchanged.
Their licenses follow the list.

Some are under the Mozilla Public License 2.0, which entitles you to their source
code. This command fetches the source of any module:

    go mod download -json MODULE@VERSION

The container image also contains the root certificates of Mozilla's CA Certificate
Program, under the same license. Their source is at https://www.ccadb.org/resources.

END
sort -u "$work/modules"
heading "Go's standard library and runtime"
cat "$(go env GOROOT)/LICENSE"
cd "$work/all"
find . -type f \( -iname '*licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) ! -name '*.go' | sort | while read -r file; do
	heading "${file#./}"
	cat "$file"
done
