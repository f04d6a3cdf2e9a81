#!/bin/sh
# Fails if a Go program that compiles with the release $1, a commit or tag, may not compile with this tree,
# or if the names that this tree has added to the Go API are not exactly those in api_additions.txt.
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
module=$(go list -m)
(
	cd "$work/release"
	# After make module, the release needs the new path too, or all types from its other packages would differ.
	find . -name '*.go' -exec sed -E -i.old "s#\"$(go list -m)/(gossip|scripting|scripts|sidecar)#\"$module/\\1#" {} +
	go mod edit -module "$module"
	"$work/apidiff" -m -w "$work/api" "$module"
)

# apidiff exits with 0 whatever it finds, and logs each internal package that it leaves out.
"$work/apidiff" -m "$work/api" "$module" >"$work/report" 2>"$work/log" || { cat "$work/log" >&2; exit 1; }

status=0
# refuse prints a message and its list, and fails the check, unless the list is empty.
refuse() {
	[ -z "$2" ] || {
		printf '%s\n%s\n' "$1" "$2" >&2
		status=1
	}
}

refuse "These changes break programs that import $release. Keep the old names, and mark them as deprecated:" \
	"$(sed '/^Compatible changes:$/,$d; /^Incompatible changes:$/d' "$work/report")"

export LC_ALL=C
list=integration/release/api_additions.txt
sed -n '/^Compatible changes:$/,$ s/^- \(.*\): added$/\1/p' "$work/report" |
	sed "s|^\./||; s|^package $module/|package |; /^package integration\//d" | sort -u >"$work/added"
sed '/^#/d; /^$/d' "$list" >"$work/entries"
sed 's/:.*//' "$work/entries" | sort -u >"$work/listed"

refuse "These exported names are new since $release. Unexport them, move them below internal/, or add them with a reason to $list:" \
	"$(comm -23 "$work/added" "$work/listed")"
refuse "These names are not new since $release. Remove them from $list:" "$(comm -13 "$work/added" "$work/listed")"
refuse "These lines of $list need the form NAME: REASON:" "$(sed '/: *[^ ]/d' "$work/entries")"

[ "$status" = 0 ] && echo "the Go API is compatible with $release, and has only the listed additions"
