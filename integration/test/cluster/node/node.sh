#!/bin/bash
# Starts, stops and reaches a Kubernetes node on this machine, as root. ../README.md explains it.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
state=${XDG_CACHE_HOME:-$HOME/.cache}/outrider/cluster/node

usage() {
	cat >&2 <<-EOF
		usage: $0 COMMAND
		  start            start the node, and return when it is ready
		  stop             end it with all its pods
		  run              start, print "ready", and stop when the standard input ends
		  running          succeed if it runs
		  kubectl ARG...   run kubectl against it
		  load FILE        import images in the format of docker save
		  net COMMAND...   run a command in its network, where pods and Services can be reached
	EOF
	exit 2
}

fail() {
	echo "node: $*" >&2
	exit 1
}

# The node holds the lock for as long as it lives, so a pid from an earlier node is never used.
running() { [ -e "$state/lock" ] && ! flock --nonblock --shared "$state/lock" true; }

# first_process prints the pid, as this machine counts, of the node's process 1.
first_process() {
	local parent child
	running || fail "not running; start it with: $0 start"
	parent=$(cat "$state/pid")
	read -r child <"/proc/$parent/task/$parent/children" || true
	echo "$child"
}

start() {
	"$here/../../../needs.sh" root cluster
	[ -d /sys/fs/cgroup/memory ] || fail "this machine has cgroups v2, and the node needs v1; name a cluster instead, as $here/../README.md shows"
	! running || fail "already running"
	local programs
	programs=$("$here/build.sh")
	stop # what a killed node has left
	rm -rf "$state"
	mkdir -p "$state/log"
	chmod 700 "$state"
	ln -s "$programs" "$state/bin"
	CGO_ENABLED=0 go -C "$here/.." run ./pause "$state/pause.tar"

	exec 9>"$state/lock"
	flock 9
	(
		join_new_cgroups
		exec setsid env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin \
			unshare --net --mount --pid --cgroup --uts --ipc --fork --kill-child --mount-proc "$here/boot.sh" "$state"
	) </dev/null >"$state/log/boot" 2>&1 &
	echo $! >"$state/pid"
	exec 9>&-

	until [ -e "$state/ready" ]; do
		if ! running; then
			stop
			tail "$state/log/boot" >&2
			fail "did not start; its logs are in $state/log"
		fi
		sleep 0.5
	done
}

# join_new_cgroups gives the node a cgroup in each hierarchy, below which it creates its own.
join_new_cgroups() {
	local controllers path parent group
	while IFS=: read -r _ controllers path; do
		[ -n "$controllers" ] || controllers=unified
		parent=/sys/fs/cgroup/${controllers#name=}$path
		[ -d "$parent" ] || continue
		group=$(mktemp -d "$parent/outrider-node.XXXXXX")
		chmod 755 "$group"
		echo "$group" >>"$state/cgroups"
		if [ -e "$group/cpuset.cpus" ]; then
			cat "$parent/cpuset.cpus" >"$group/cpuset.cpus"
			cat "$parent/cpuset.mems" >"$group/cpuset.mems"
		fi
		# By default, all of the node's processes together would weigh as much as one thread outside.
		[ ! -e "$group/cpu.shares" ] || echo 8192 >"$group/cpu.shares"
		echo $BASHPID >"$group/cgroup.procs"
	done <<<"$(cat /proc/self/cgroup)"
}

stop() {
	if running; then
		# The kernel ends all processes of a namespace with its first, and with them mounts and network.
		kill -KILL "$(first_process)"
		flock --shared "$state/lock" true
	fi
	[ -e "$state/cgroups" ] || return 0
	local group deadline=$((SECONDS + 60))
	while read -r group; do
		# A cgroup is busy until its last process has finished exiting, which is after it has released the lock.
		until [ ! -d "$group" ] || find "$group" -depth -type d -delete 2>/dev/null; do
			[ $SECONDS -lt $deadline ] || fail "the cgroup $group is still in use; run stop again"
			sleep 0.1
		done
	done <"$state/cgroups"
	rm "$state/cgroups"
}

run() {
	! running || fail "already running"
	trap stop EXIT
	start
	echo ready
	cat >/dev/null
}

net() {
	local pid
	pid=$(first_process)
	KUBECONFIG=$state/kubeconfig KUBECACHEDIR=$state/cache exec nsenter --target "$pid" --net "$@"
}

kubectl() { net "$state/bin/kube" kubectl "$@"; }

load() {
	local pid
	pid=$(first_process)
	nsenter --target "$pid" --mount --pid --net ctr --namespace k8s.io images import - <"${1:?name an archive}"
}

case ${1:-} in
start | stop | run | running | kubectl | load | net) "$@" ;;
*) usage ;;
esac
