#!/bin/sh
# Tries a Debian package for amd64: first in an empty root, then under systemd in a virtual machine.
#
#   sudo dist/try-debian.sh target/dist/althing_*_amd64.deb WORK
#
# Needs debootstrap, qemu-system-x86, e2fsprogs and iproute2. Downloads stay in the directory WORK for the next run.
# Neither the root nor the virtual machine has a network while althing runs.
set -eu
[ $# = 2 ] || { echo "usage: $0 PACKAGE WORK" >&2; exit 2; }
here=$(dirname "$(realpath "$0")") package=$(realpath "$1")
mkdir -p "$2"
cd "$2"

if [ ! -d empty ]; then
    rm -rf making
    debootstrap --variant=minbase bookworm making
    mv making empty
fi
if [ ! -d booting ]; then
    rm -rf making
    cp -a empty making
    chroot making sh -ec '
        apt-get update
        apt-get install --yes --no-install-recommends systemd systemd-sysv sudo
        cd /tmp
        apt-get download $(apt-cache depends linux-image-cloud-amd64 | sed -n "s/ *Depends: //p")'
    # This kernel reads ext4 on NVMe without modules.
    dpkg-deb --fsys-tarfile making/tmp/linux-image-*.deb | tar -xO --wildcards './boot/vmlinuz-*' >kernel
    rm making/tmp/linux-image-*.deb
    mv making booting
fi

# Makes the root `trial` as a copy of $1, with the package and the checks in /trial.
prepare() {
    rm -rf trial
    cp -a "$1" trial
    cp -R "$here/trial" trial/trial
    cp "$package" trial/trial/althing.deb
    cp "$here/../verify/corpus/releases/6f6f575/data.tar.gz" trial/trial/released.tar.gz
}

prepare empty
unshare --net --pid --fork --mount-proc=trial/proc sh -ec '
    ip link set lo up
    exec env -i HOME=/root PATH=/usr/sbin:/usr/bin chroot trial bash /trial/empty.sh'

prepare booting
# The emulator would need minutes to unpack the package, so the virtual machine only configures it.
chroot trial dpkg --unpack /trial/althing.deb
cp trial/trial/trial.service trial/etc/systemd/system/
rm -f disk
mkfs.ext4 -q -d trial disk 3G
rm -rf trial
timeout 1h qemu-system-x86_64 -accel kvm -accel tcg -cpu max -m 2048 -nic none -nographic -no-reboot \
    -drive file=disk,format=raw,if=none,id=root -device nvme,drive=root,serial=root -kernel kernel \
    -append 'root=/dev/nvme0n1 rw console=ttyS0 quiet panic=-1 systemd.wants=trial.service systemd.mask=getty.target' \
    </dev/null | tee console
rm disk
grep -q '^ALL CHECKS PASSED' console
