#!/bin/sh
# Makes Debian 12 for arm64 in the current directory: the files `kernel` and `root.img`.
set -eu
here=$(dirname "$(realpath "$0")")
. "$here/emulator.sh"
rm -rf making apt
debootstrap --foreign --arch=arm64 --variant=minbase --include=systemd-sysv,iproute2,kmod bookworm making >debootstrap.log

# An apt of its own fetches the kernel, whose package would else spend minutes on an initrd.
mkdir -p apt/lists/partial apt/parts
cp making/etc/apt/sources.list apt/
touch apt/status
cat >apt/apt.conf <<END
APT::Architecture "arm64"; APT::Architectures { "arm64"; }; APT::Sandbox::User "root";
Dir::State "$PWD/apt"; Dir::State::status "$PWD/apt/status"; Dir::Cache "$PWD/apt";
Dir::Etc::SourceList "$PWD/apt/sources.list"; Dir::Etc::SourceParts "$PWD/apt/parts";
END
(
    cd apt
    apt-get -c apt.conf --quiet=2 update
    name=$(apt-cache -c apt.conf depends linux-image-cloud-arm64 | sed -n 's/ *Depends: //p')
    apt-get -c apt.conf --quiet=2 download "$name"
    dpkg-deb --extract linux-image-*.deb unpacked
)
cp apt/unpacked/boot/vmlinuz-* kernel
cp -R apt/unpacked/lib/modules making/lib/

cp "$here/first-boot.sh" "$here"/shell* making/
mkfs.ext4 -q -F -d making root.new 8G
rm -rf making apt
emulate root.new init=/first-boot.sh
wait $!
grep -q 'THE ROOT IS READY' console || { cat console; exit 1; }
mv root.new root.img
