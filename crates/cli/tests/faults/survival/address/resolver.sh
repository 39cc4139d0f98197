#!/bin/sh
# Runs a command that resolves `.local` names as a desktop does: resolver.sh AVAHI COMMAND...
# AVAHI is the folder with Debian's unpacked packages. Start this in new mount and PID namespaces.
set -eu
test $$ = 1
avahi=$1
shift

override() {
    printf '%b' "$2" >"$1"
    mount --bind "$1" "/etc/$1"
}

# The daemon wants its user, even if it stays root.
override passwd 'root:x:0:0::/root:/bin/sh\navahi:x:0:0::/:/bin/false\n'
override group 'root:x:0:\navahi:x:0:\n'
override nsswitch.conf 'hosts: files mdns4_minimal [NOTFOUND=return] dns\n'
override resolv.conf 'nameserver 127.0.0.1\n'
mount -t tmpfs none /run
LD_LIBRARY_PATH=$(printf '%s:' "$avahi"/lib/*-linux-* "$avahi"/usr/lib/*-linux-*)
export LD_LIBRARY_PATH="${LD_LIBRARY_PATH%:}"
printf '[server]\nenable-dbus=no\nuse-ipv6=no\n' >avahi.conf
"$avahi/usr/sbin/avahi-daemon" --file "$PWD/avahi.conf" --daemonize --no-drop-root --no-chroot --no-rlimits
timeout 60 sh -c 'until getent hosts home.local; do sleep 0.2; done'
exec "$@"
