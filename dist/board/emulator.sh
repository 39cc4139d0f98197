# Starts the board in the background: the processor and the memory of a Raspberry Pi Zero 2 W, without swap.
# $1 is its disk, $2 has arguments for the kernel, and the rest is for qemu.
emulate() {
    disk=$1 arguments=$2
    shift 2
    qemu-system-aarch64 -machine virt -cpu cortex-a53 -smp 4 -m 512 -nic none -display none -no-reboot \
        -serial file:console -kernel kernel \
        -append "root=/dev/nvme0n1 rootwait rw console=ttyAMA0 quiet panic=-1 systemd.mask=getty.target $arguments" \
        -drive "file=$disk,format=raw,if=none,id=root,cache=unsafe" -device nvme,id=disks,serial=board \
        -device nvme-ns,drive=root "$@" </dev/null &
}
