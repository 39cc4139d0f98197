#!/bin/sh -e
# The first process of a new root. It configures Debian's packages, and a shell for the test's own network.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
/debootstrap/debootstrap --second-stage
depmod
echo board >/etc/hostname
echo '127.0.0.1 localhost board' >/etc/hosts
mkdir /trial
mv /shell* /etc/systemd/system/
systemctl enable shell.socket
mount -o remount,ro / || sync
# The kernel panics when this process ends, and the emulator then exits.
echo THE ROOT IS READY
