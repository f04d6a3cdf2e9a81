#!/bin/sh
# Outrider puts this shim first on the app's PATH as `node`. It starts the next `node` on the PATH, and
# adds the sidecar's module to NODE_OPTIONS if a script has replaced that variable.
# Its own variables have a prefix, because assigning to one of the app's would change it.

# Runs Node without the app's options, input and messages from its parent.
outrider_ask() (
	unset NODE_CHANNEL_FD NODE_UNIQUE_ID
	NODE_OPTIONS='' "$outrider_node" "$@" </dev/null
)

# Reports whether Node's own options have --run with the name of a script. Any other option may have a value.
outrider_has_run() {
	while :; do
		case ${1-} in
		--run=*) return 0 ;;
		--run) case ${2--} in -*) return 1 ;; *) return 0 ;; esac ;;
		- | --) return 1 ;;
		-*=*) ;;
		-*) case ${2--} in -*) ;; *) shift ;; esac ;;
		*) return 1 ;;
		esac
		shift
	done
}

outrider_module=$0
[ ! -L "$0" ] || outrider_module=$(readlink -f "$0")
outrider_module=${outrider_module%.bin/node}

# A caller that has not found the shim on this PATH has its full path, as from `which node`, and means the
# Node that the shim hid then. The PATH may have none, or a wrapper that leads back here.
outrider_node=node
# shellcheck disable=SC3013 # POSIX has -ef since 2024, and shells had it long before
if [ -x "$outrider_module.hidden/node" ] && ! [ "$(command -v node)" -ef "$0" ]; then
	outrider_node=$(cd -P "$outrider_module.hidden" && pwd)/node # it may be the shim of another sidecar, which reads its own path
fi

# A version manager may search the PATH again, and must not come back here.
outrider_rest=$PATH: outrider_path=
while [ -n "$outrider_rest" ]; do
	# shellcheck disable=SC3013
	[ "${outrider_rest%%:*}/node" -ef "$0" ] || outrider_path=$outrider_path${outrider_rest%%:*}:
	outrider_rest=${outrider_rest#*:}
done
PATH=${outrider_path%:}

outrider_complete=
case ${NODE_OPTIONS-} in *"$outrider_module"*) outrider_complete=true ;; esac
case " $*" in *" --env-file"*) outrider_complete= ;; esac
if [ -z "$outrider_complete" ]; then
	NODE_OPTIONS=$(outrider_ask "$outrider_module" -- "${NODE_OPTIONS-}" "$@") || exit
	export NODE_OPTIONS
fi

# With --run, Node starts a script without loading the module, so the shim has to stay first on the PATH.
# A version manager would hide it or come back here, so it only gets to choose the Node and the variables.
# What it prints itself lies outside the markers.
if outrider_has_run "$@"; then
	outrider_chosen=$(outrider_ask -p '
		const quote = (text) => "\x27" + text.replaceAll("\x27", "\x27\\\x27\x27") + "\x27";
		const { NODE_OPTIONS = "", ...variables } = process.env;
		["#outrider", "outrider_node=" + quote(process.execPath), "outrider_added=" + quote(NODE_OPTIONS), ...Object.keys(variables)
			.filter((name) => /^[a-z_]\w*$/i.test(name))
			.map((name) => "command export " + name + "=" + quote(variables[name]))].join("\n") + "\n#outrider"') || exit
	outrider_chosen=${outrider_chosen#*'#outrider'}
	eval "${outrider_chosen%'#outrider'*}" 2>/dev/null # bash has read-only variables
	NODE_OPTIONS=$NODE_OPTIONS${outrider_added:+ $outrider_added}
	PATH=$outrider_module.bin:$PATH
fi

# dash drops variables with names such as log.level, so they are quoted from the original environment.
outrider_dropped=$({ LC_ALL=C sed -zE "/^[A-Za-z_][A-Za-z0-9_]*=/d; /^[^=]+=/!d; s/'/'\\\\''/g; s/^/'/; s/\$/' /" "/proc/$$/environ" | tr -d '\000'; } 2>/dev/null)
[ -z "$outrider_dropped" ] || eval "exec /usr/bin/env -- $outrider_dropped \"\$outrider_node\" \"\$@\""
exec "$outrider_node" "$@"
