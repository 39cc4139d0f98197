#!/bin/bash
# The steps of `cargo xtask test-board`, which starts this script in its work directory, in a network of its own.
#
# The directory has the board's `kernel` and `root.img`, and the files for the board in `trial`.
# $ALTHING is the binary for this machine. $PATIENCE is the time in seconds that each step may take.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
. "$here/emulator.sh"
export HOME=$PWD/home XDG_CONFIG_HOME=$PWD/home

step() { echo "== $* ($SECONDS s)"; }
on() { "$ALTHING" --data "home/$1" "${@:2}"; }
start() { "$ALTHING" --data "home/$1" "${@:2}" >"home/$1.log" 2>&1 & }

# Runs a script on the board, as root.
board() {
    local line
    exec 3<>/dev/tcp/10.9.0.2/7000 || return
    printf '(set -eo pipefail; . /trial/memory.sh; cd /trial; %s\n) </dev/null 2>&1; echo "ENDED $?"; exit\n' "$1" >&3
    while IFS= read -r -t "$PATIENCE" line <&3; do
        case $line in *"ENDED "*) return "${line##* }" ;; *) echo "$line" ;; esac
    done
    echo "the board is silent: $1" >&2
    return 1
}

eventually() {
    local end=$((SECONDS + PATIENCE))
    until "$@" >said 2>&1; do
        ((SECONDS < end)) || { echo "never: $*"; cat said; return 1; }
        sleep 3
    done
}

# Whether the output of the command has $1 lines that match $2.
has() { [ "$("${@:3}" | tee /dev/stderr | grep -cE "$2")" -ge "$1" ]; }

switch_on() {
    emulate disk '' -netdev tap,id=net,ifname=board,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile= \
        -drive file=trial.img,format=raw,if=none,id=trial,readonly=on -device nvme-ns,drive=trial
    emulator=$!
    eventually reach
}

reach() {
    exec 3<>/dev/tcp/10.9.0.2/7000 || return
    echo 'mount -r /dev/nvme0n2 /trial; . /trial/memory.sh; watch_memory &>/dev/null </dev/null & exit' >&3
    cat <&3
}

nothing_was_killed() { board 'grep -x "oom_kill 0" /proc/vmstat; test "$(systemctl show althing --value -p NRestarts)" = 0'; }

end() {
    [ $? = 0 ] || PATIENCE=20 board 'journalctl --no-pager -n 60' || cat console
    kill -9 $(jobs -p) 2>/dev/null
    rm -rf disk trial.img trial/large
}
trap end EXIT

rm -rf home
mkdir home
ip link set lo up
ip tuntap add board mode tap
ip address add 10.9.0.1/24 dev board
ip link set board up
cp "$here/memory.sh" trial/
head -c 1G /dev/urandom >trial/large
sum=$(cksum <trial/large)
mkfs.ext4 -q -F -d trial trial.img 2G
cp --sparse=always root.img disk

step "the board boots"
switch_on
board 'uname -srm; grep -E "^(Mem|Swap)Total" /proc/meminfo'

step "the package installs, and its node starts"
board 'dpkg -i althing.deb >/dev/null; althing up >/dev/null; althing kv put /first 1; sleep 30; report_memory "a new node"'

step "all shipped plugins measure, and a hub on x86-64 gets the readings"
start hub up --set cluster.role=hub
board 'cd /var/lib/althing/config; sed -i "s/^# kind = .*/kind = \"simulated\"/" host.toml
    printf "[cluster]\nrole = \"spoke\"\nhub_url = \"http://10.9.0.1:3000/push\"\n" >>host.toml
    systemctl restart althing'
eventually has "$PLUGINS" ' running ' board 'althing plugins'
cat said
on hub grant "key:$(board 'althing spokes' | awk '$1 == "key" { print $2 }')" sys/put --prefix /readings/board
eventually has 5 '^board/(aht20|bme280|bme680|bmp280|dht22)/temperature .*°C' on hub readings list
board 'sleep 60; report_memory "the simulated board"; althing plugins' | tee said
has "$PLUGINS" ' running ' cat said 2>/dev/null
nothing_was_killed
board 'systemctl stop althing; find /var/lib/althing -mindepth 1 -delete'

step "the corpus gives the same lines as on x86-64"
board './althing-corpus run --without counter-python --against lines.txt'

step "the board votes in a realm of x86-64 nodes"
start one up --listen 127.0.0.1:3010 --peers 10.9.0.1:3011
eventually on one status
on one invite >home/token 2>/dev/null
start two join @home/token --listen 127.0.0.1:3020 --peers 10.9.0.1:3021
board "althing join $(on one invite 2>/dev/null | grep -oE '[^ ]{60,}') --peers 10.9.0.2:3001 --exit >/dev/null; althing up >/dev/null"
eventually has 3 ' (votes|leads) ' on one members
cat said
on one grant "key:$(board 'althing token list' | awk '$1 == "local" { print $2 }')" '*/*'
board 'althing packages install counter; althing call counter increment'

step "it stores and reads a file of 1 GiB"
board 'althing file put large /large'
test "$(board 'althing file get /large | cksum')" = "$sum"
board 'report_memory "a put and a get of 1 GiB"'
board 'install -d -o althing /backups; althing key recovery --out "$(mktemp -d)/words"; althing backup /backups/; report_memory "a backup of 1 GiB"'

step "it is switched off while it writes, and starts again"
nothing_was_killed
board 'for ((n = 1; ; n++)); do althing kv put /busy/$n $n >/dev/null && echo $n; done' >home/acknowledged 2>/dev/null &
writer=$!
eventually has 10 . cat home/acknowledged
kill -9 "$emulator" "$writer"
wait "$emulator" || true
switch_on
eventually board 'althing kv put /after 1'
board 'althing --read local kv list /busy/ --json' >said
while read -r n; do grep -q "\"/busy/$n\"" said; done <home/acknowledged
echo "all $(wc -l <home/acknowledged) acknowledged writes are there"
board 'althing log verify; althing call counter increment'
test "$(board 'althing file get /large | cksum')" = "$sum"
board 'report_memory "a start after the power failed"'
nothing_was_killed
step "ALL CHECKS PASSED"
