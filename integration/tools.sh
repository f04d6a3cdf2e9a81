# shellcheck shell=sh
# The tools that tests and benchmarks need besides Go. Read by needs.sh and setup.sh.

# Servers and network tools are in sbin, which an ordinary user's PATH may lack.
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin

# setup.sh unpacks Debian's kernel here, for the virtual machine of make memory.
kernel_folder=/var/cache/outrider-tests/kernel
# make host keeps the disk of its machine here.
host_folder=/var/cache/outrider-tests/host

# expand prints its arguments, with the groups `gate`, `tests`, `bench`, `cluster` and `host` replaced by their tools.
expand() {
	for name in "$@"; do
		case $name in
		gate) echo cc compose docker git ip unshare ;;
		tests) echo apache2 axios boto3 cc chromium compose cpio curl docker express flask fusepy git got gunicorn h2 httpx ip iptables javac kernel mariadbd mke2fs nginx nock node npm php-fpm postgresql prometheus promtool pyflakes pytest python3 qemu-system-x86_64 redis-server request requests rpm ruby sabre-dav slowhttptest strace systemd-analyze taskset tsc undici unshare varnishd wordpress ;;
		bench) echo caddy cc h2load haproxy ip nginx nginx-stream njs php-fpm taskset unshare wrk ;;
		cluster) echo cni containerd curl etcd flock ip iptables nsenter openssl unshare ;;
		host) echo git mke2fs mmdebstrap qemu-system-x86_64 ;;
		*) echo "$name" ;;
		esac
	done
}

is_installed() {
	case $1 in
	axios | express | got | nock | request | undici) [ -e "/usr/share/nodejs/$1" ] ;;
	cni) [ -e /usr/lib/cni/bridge ] ;;
	boto3 | flask | fusepy | h2 | httpx | pyflakes | pytest | requests) /usr/bin/python3 -c "import $1" ;;
	compose) docker compose version || command -v docker-compose ;;
	iptables) [ -n "${IPTABLES_IMAGE:-}" ] || command -v iptables ;;
	kernel) ls "$kernel_folder"/boot/vmlinuz-* ;;
	postgresql) ls /usr/lib/postgresql/*/bin/postgres ;;
	nginx-stream) [ -e /usr/lib/nginx/modules/ngx_stream_module.so ] ;;
	njs) [ -e /usr/lib/nginx/modules/ngx_http_js_module.so ] ;;
	php-fpm) ls /usr/sbin/php-fpm* ;;
	sabre-dav) [ -e /usr/share/php/Sabre/DAV ] ;;
	wordpress) [ -e /usr/share/wordpress/index.php ] && [ -e /usr/share/wordpress/wp-content/themes/twentytwentythree ] ;;
	*) command -v "$1" ;;
	esac >/dev/null 2>&1
}

# missing prints those of the named tools and groups that are not installed, each after a space.
missing() {
	for tool in $(expand "$@"); do
		is_installed "$tool" || printf ' %s' "$tool"
	done
}

# available prints those of the named packages that apt can download, each after a space.
available() {
	apt-cache madison "$@" 2>/dev/null | awk '/Packages$/ && !seen[$1]++ { printf " %s", $1 }'
}

# packages_of prints the Debian packages of the named tools, each after a space.
packages_of() {
	for tool in "$@"; do
		case $tool in
		boto3 | flask | fusepy | h2 | httpx | pyflakes | pytest | requests) package=python3-$tool ;;
		axios | express | got | nock | request | undici) package=node-$tool ;;
		cc) package="gcc libc6-dev" ;;
		cni) package=containernetworking-plugins ;;
		compose) package=docker-compose ;;
		# Debian 12 has no docker-cli, because its docker.io contains the command.
		docker) package="docker.io$(available docker-cli) apparmor ca-certificates" ;;
		etcd) package=etcd-server ;;
		h2load) package=nghttp2-client ;;
		ip) package=iproute2 ;;
		javac) package=default-jdk-headless ;;
		kernel) continue ;; # it is never installed
		kubectl) package=kubernetes-client ;;
		mariadbd) package=mariadb-server-core ;;
		mke2fs) package=e2fsprogs ;;
		nginx-stream) package=libnginx-mod-stream ;;
		njs) package=libnginx-mod-http-js ;;
		node) package=nodejs ;;
		prometheus | promtool) package=prometheus ;;
		qemu-system-x86_64) package=qemu-system-x86 ;;
		sabre-dav) package=php-sabre-dav ;;
		systemd-analyze) package=systemd ;;
		flock | nsenter | taskset | unshare) package=util-linux ;;
		tsc) package=node-typescript ;;
		varnishd) package=varnish ;;
		# Unless php and php-fpm are named, apt adds PHP to Apache, and changes its process model.
		wordpress) package="php-fpm php wordpress wordpress-theme-twentytwentythree" ;;
		*) package=$tool ;;
		esac
		printf ' %s' "$package"
	done
}
