#!/bin/sh
# Fails if a Go program that compiles with the release $1, a commit or tag, may not compile with this tree.
set -eu
cd "$(dirname "$0")/../.."
release=$1
git cat-file -e "$release^{commit}" 2>/dev/null || {
	echo "this clone lacks the last release, $release: run git fetch --unshallow" >&2
	exit 1
}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
export CGO_ENABLED=0
GOBIN=$work go install golang.org/x/exp/cmd/apidiff@v0.0.0-20261121134650-e1094eeca1b5

# The promise does not cover integration/. Without it in the release, its packages count as additions.
mkdir "$work/release"
git archive "$release" go.mod go.sum gossip scripting scripts sidecar | tar -x -C "$work/release"
(cd "$work/release" && "$work/apidiff" -m -w "$work/api" "$(go list -m)")

# apidiff exits with 0 whatever it finds, and logs each internal package that it leaves out.
changes=$("$work/apidiff" -m -incompatible "$work/api" "$(go list -m)" 2>"$work/log") || { cat "$work/log" >&2; exit 1; }
[ -z "$changes" ] || {
	printf '%s\n' "These changes break programs that import $release. Keep the old names, and mark them as deprecated:" "$changes" >&2
	exit 1
}
echo "the Go API is compatible with $release"
