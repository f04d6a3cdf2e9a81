#!/bin/bash
# Process 1 of the node. node.sh starts it in new namespaces, with a folder for state and logs.
set -euo pipefail
[ $$ = 1 ] || { echo "this would change the machine's mounts and network; use node.sh start" >&2; exit 2; }
state=$1
config=$(dirname "$0")/config
address=10.200.0.1 # also in config/kubelet.yaml

isolate_files() {
	hostname node
	for folder in /run /var/lib /var/log /opt; do mount -t tmpfs tmpfs $folder; done

	# Mounted again, each hierarchy has the node's cgroup as its root.
	mount -t tmpfs tmpfs /sys/fs/cgroup
	while IFS=: read -r _ controllers _; do
		[ -n "$controllers" ] || continue
		folder=/sys/fs/cgroup/${controllers#name=}
		mkdir "$folder"
		mount -t cgroup -o "${controllers/#name=/none,name=}" cgroup "$folder"
	done </proc/self/cgroup

	# Kernel-wide settings are read-only. The kubelet insists on three values, and sees copies of them.
	for folder in /proc/sys/{kernel,vm,fs} /sys/module; do mount --bind -o ro "$folder" "$folder"; done
	mount --make-rshared /
	for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
		copy=$(mktemp -p /run)
		echo "${setting#*=}" >"$copy"
		mount --bind "$copy" "/proc/sys/${setting%=*}"
	done
}

# Kubernetes needs a default route. Both ends of its link are in this namespace, so it leads nowhere.
isolate_network() {
	ip link set lo up
	ip link add eth0 type veth peer name end
	ip address add $address/24 dev eth0
	ip link set eth0 up
	ip link set end up
	ip route add default dev eth0
	echo 1 >/proc/sys/net/ipv4/ip_forward
}

# daemon NAME COMMAND... starts a program with its own log.
daemon() { "${@:2}" >"$state/log/$1" 2>&1 & }

# await COMMAND... repeats a command until it succeeds, for five minutes.
await() {
	local deadline=$((SECONDS + 300))
	until "$@"; do
		[ $SECONDS -lt $deadline ] || { echo "gave up waiting for: $*" >&2; exit 1; }
		sleep 1
	done
}

kube=$state/bin/kube
kubectl() { "$kube" kubectl --kubeconfig=kubeconfig --cache-dir=cache "$@"; }

isolate_files
isolate_network
cp -r "$config" /run/node
cd /run/node
cp kubeconfig "$state/"
: >resolv.conf
openssl genrsa -out accounts.key 2048

daemon etcd etcd --data-dir etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
daemon containerd containerd --config containerd.toml
daemon apiserver "$kube" apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=certs --token-auth-file=tokens.csv \
	--service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key --service-account-issuer=https://node \
	--service-cluster-ip-range=10.96.0.0/16 --advertise-address=$address --kubelet-preferred-address-types=InternalIP
await curl --fail --silent --insecure --output /dev/null --header 'Authorization: Bearer test' https://127.0.0.1:6443/readyz
await ctr --namespace k8s.io images import "$state/pause.tar"

daemon controllers "$kube" controllers --kubeconfig=kubeconfig --leader-elect=false \
	--service-account-private-key-file=accounts.key --root-ca-file=certs/apiserver.crt --flex-volume-plugin-dir=/run/node/flex
daemon scheduler "$kube" scheduler --kubeconfig=kubeconfig --leader-elect=false
daemon kubelet "$kube" kubelet --kubeconfig=kubeconfig --config=kubelet.yaml --node-ip=$address --volume-plugin-dir=/run/node/flex
daemon proxy "$kube" proxy --kubeconfig=kubeconfig --conntrack-max-per-core=0 --oom-score-adj=0 --cluster-cidr=10.244.0.0/24
daemon coredns "$state/bin/coredns" -conf Corefile
await kubectl wait --for=condition=Ready node/node
await kubectl get serviceaccount default

: >"$state/ready"
wait
