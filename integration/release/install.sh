#!/bin/sh
# Installs the program $1 below $DESTDIR$PREFIX, with its manual, licenses, deployment files,
# completion for shells, and for Linux the systemd units. $2 is the same version of the program for this machine, if $1 is for
# another one.
set -eu
program=$1
here=${2:-$1}
source=$(dirname "$0")/../..
units=$source/integration/deploy/systemd

fail() {
	echo "$*" >&2
	exit 1
}

# expand_tilde prints a path with the home folder in place of ~, which zsh and dash leave in PREFIX=~/.local.
expand_tilde() {
	case $1 in
	\~ | \~/*) printf '%s\n' "${HOME:?}${1#?}" ;;
	\~*) fail "your shell has not expanded $1: write the full path" ;;
	*) printf '%s\n' "$1" ;;
	esac
}

# put MODE FILE writes its input to FILE.
put() {
	mkdir -p "$(dirname "$2")"
	cat >"$2.new"
	chmod "$1" "$2.new"
	mv -f "$2.new" "$2" # also replaces a program that runs
}

# copy FROM TO PATH... copies files and folders from a folder of the source to one below the prefix. It leaves
# out keys and caches, which git ignores.
copy() {
	from=$source/$1 to=$root/$2
	shift 2
	(cd "$from" && find "$@" -type f ! -name '*.key' ! -path '*/.*/*' ! -path '*/__pycache__/*') | while read -r file; do
		target=$to/$file
		[ -d "${target%/*}" ] || mkdir -p "${target%/*}"
		install -m 644 "$from/$file" "$target"
	done
}

prefix=$(expand_tilde "${PREFIX:-/usr/local}")
root=$(expand_tilde "${DESTDIR:-}")$prefix
[ -f "$program" ] || fail "$program does not exist: run make build first, as a user who has Go on the PATH"
mkdir -p "$root/bin" 2>/dev/null || true
[ -w "$root/bin" ] || fail "$root/bin is not writable: run sudo make install, or choose another folder: make install PREFIX=~/.local"
put 755 "$root/bin/outrider" <"$program"
"$here" man | put 644 "$root/share/man/man1/outrider.1"
# The paths stay as in the source, so that links work.
copy . share/doc/outrider CHANGELOG.md LICENSE THIRD_PARTY_NOTICES docs scripts/examples sidecar/cli/api.schema.json
copy integration/deploy share/outrider helm kubernetes kubernetes-services monitoring systemd/compose.service
copy integration/examples share/outrider/app-tests go node python workflow.yml
"$here" completion bash | put 644 "$root/share/bash-completion/completions/outrider"
"$here" completion zsh | put 644 "$root/share/zsh/site-functions/_outrider"
"$here" completion fish | put 644 "$root/share/fish/vendor_completions.d/outrider.fish"
case ${GOOS:-$(uname -s)} in
[Ll]inux)
	for unit in outrider.service outrider.socket; do
		sed "s,/usr/local/bin/,$prefix/bin/," "$units/$unit" | put 644 "$root/lib/systemd/system/$unit"
	done
	;;
esac
