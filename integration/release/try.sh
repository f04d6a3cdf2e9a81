#!/bin/sh
# Installs the package $1 on a copy of this Debian system, runs the demo there and removes the
# package. The copy is an overlay in namespaces of its own, so this system does not change. Needs
# root.
set -eu
if [ "$#" = 1 ]; then
	layers=$(mktemp -d)
	trap 'rmdir "$layers"' EXIT
	unshare --mount --net --pid --fork --kill-child "$0" "$1" "$layers"
	exit
fi
package=$1 layers=$2
mount -t tmpfs tmpfs "$layers"
mkdir "$layers/upper" "$layers/work" "$layers/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$layers/upper,workdir=$layers/work" "$layers/root"
mount --rbind /dev "$layers/root/dev"
mount -t proc proc "$layers/root/proc"
mkdir "$layers/root/package"
cp "$package" "$layers/root/package/"
ip link set lo up

cat >"$layers/root/package/try" <<'END'
set -eux
cd /package
case $1 in
*.deb) dpkg --install "$1" ;;
*.rpm) rpm --install --nodeps "$1" ;;
*.apk) # three archives in one: signature or control data, then the files
	tar --extract --gzip --ignore-zeros --file "$1" --directory / --warning=no-unknown-keyword
	sh /.post-install ;;
esac
id outrider
grep -q "Mozilla Public License" /usr/share/doc/outrider/THIRD_PARTY_NOTICES
test -s /usr/share/outrider/monitoring/alerts.yaml
outrider version
runuser -u outrider -- outrider validate --config /etc/outrider/outrider.yaml
grep 'ExecStart=/usr/bin/outrider run' /usr/lib/systemd/system/outrider.service
man --warnings outrider >/dev/null || test ! -x /usr/bin/man

outrider demo >demo.log 2>&1 &
curl --silent --show-error --fail --retry 100 --retry-delay 1 --retry-all-errors --retry-max-time 60 http://127.0.0.1:6188/one/ || { cat demo.log; exit 1; }
kill $!
wait $! || true

case $1 in
*.deb) dpkg --remove outrider ;;
*.rpm) rpm --erase outrider ;;
*.apk) exit 0 ;;
esac
test ! -e /usr/bin/outrider
END
chroot "$layers/root" sh /package/try "$(basename "$package")"
