#!/usr/bin/env bash
# Fails if the program has a function that it never calls, even if tests call it.
# Usage: deadcode.sh COMMAND..., where the command runs golang.org/x/tools/cmd/deadcode.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C

list=integration/deadcode.txt
functions=$("$@" -f '{{range .Funcs}}{{$.Path}}.{{.Name}}{{"\n"}}{{end}}' ./sidecar ./sidecar/outrider)
methods=$(go run -exec 'env GOOS=linux' ./integration/tools/uncalled ./sidecar/... ./scripting/... ./gossip)
found=$(printf '%s\n' "$functions" "$methods" | sed "s|^$(go list -m)/||; /^$/d" | sort -u)
listed=$(sed -n '/^#/!s/: ..*//p' $list | sort)

status=0
# report fails with a message if there are names.
report() {
	[ -z "$2" ] || { printf '%s\n%s\n' "$1" "$2" >&2; status=1; }
}
report "The program never calls these functions. Delete them, or move them to a _test.go file. If the tests of another package need one, add it with the reason to $list:" \
	"$(comm -23 <(echo "$found") <(echo "$listed"))"
report "These are called, or no longer exist. Remove them from $list:" "$(comm -13 <(echo "$found") <(echo "$listed"))"
exit $status
