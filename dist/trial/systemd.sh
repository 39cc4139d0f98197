# Runs in a virtual machine, under systemd. The package is unpacked, and not configured yet.
. /trial/common.sh
unit() { systemctl show althing --value -p "$1"; }
ada() { sudo -u ada -i "$@"; }
echo "127.0.0.1 localhost $(hostname)" >/etc/hosts

step "the package starts no node by itself"
dpkg --configure althing
says enabled systemctl is-enabled althing
systemd-analyze verify --man=no althing.service
systemctl start althing
test "$(unit ActiveState)" = inactive

step "althing up makes the realm and starts the unit"
says '#token=' althing up
test "$(unit ActiveState)" = active
says '<script' page
says "holds a node already" althing service adopt
systemctl stop althing
mv /var/lib/althing /var/lib/first

step "the data directory may be a link to a disk that comes late"
ln -s /srv/althing /var/lib/althing
systemctl start althing || true
mv /var/lib/first /srv/althing
eventually systemctl is-active althing
systemctl stop althing
rm /var/lib/althing

step "adopt takes a data directory of the release, from another file system"
mount -t tmpfs tmpfs /home
useradd --create-home ada
ada sh -c 'tar -xzf /trial/released.tar.gz && mkdir -p .local/share && mv data .local/share/althing && mv config .config'
printf '\n[worker.commands.where]\nrun = ["cat", "/proc/self/cgroup"]\nmemory_bytes_max = 100000000\n' \
    >>/home/ada/.local/share/althing/config/host.toml
SUDO_USER=ada althing service adopt
# The node compiles its programs anew, which takes minutes in the emulator.
eventually althing kv list
for list in kv:"kv list" grants:grants programs:programs; do
    # The release wrote these lists. The order of the fields is free.
    diff <(ada althing ${list#*:} --json | tr -d , | sort) <(tr -d , <"/home/ada/expected/${list%%:*}.json" | sort)
done
ada althing --key founder kv put /by/founder 1
ada althing --token-file phone.token page >/dev/null
says '#token=' ada althing up

step "an upgrade while a client writes"
(while [ ! -e /tmp/enough ]; do
    n=$((${n:-0} + 1))
    if althing kv put "/busy/$n" "$n" >/dev/null 2>&1; then echo "$n" >>/tmp/acknowledged; fi
done) &
eventually test -s /tmp/acknowledged
old=$(unit MainPID)
dpkg -i /trial/althing.deb
eventually systemctl is-active althing
test "$(unit MainPID)" != "$old"
before=$(wc -l </tmp/acknowledged)
has_more() { test "$(wc -l </tmp/acknowledged)" -gt "$before"; }
eventually has_more
touch /tmp/enough
wait $!
althing kv list /busy/ --json >/tmp/kept
while read -r n; do grep -q "\"/busy/$n\"" /tmp/kept; done </tmp/acknowledged
echo "all $(wc -l </tmp/acknowledged) acknowledged writes are there"
althing log verify

step "a job runs in a cgroup of its own"
althing role add worker "worker@$(hostname)"
says /althing.service/ althing job submit where --wait
says memory cat /sys/fs/cgroup/system.slice/althing.service/cgroup.subtree_control

step "the watchdog restarts a node that stands still, and only that node"
mkdir /etc/systemd/system/althing.service.d
printf '[Service]\nWatchdogSec=20s\nTimeoutAbortSec=1s\n' >/etc/systemd/system/althing.service.d/brisk.conf
systemctl daemon-reload
systemctl restart althing
old=$(unit MainPID)
sleep 45
test "$(unit MainPID)" = "$old"
kill -STOP "$old"
is_restarted() { test "$(unit NRestarts)" = 1 && systemctl is-active althing; }
eventually is_restarted
says "Watchdog timeout" journalctl -u althing
says 1 ada althing kv get /by/founder

step "the journal has no token, and a removal keeps the data"
if journalctl | grep -F "$(cat /var/lib/althing/callers/local.token)"; then false; fi
dpkg --purge althing
test ! -e /run/althing
test -f /var/lib/althing/realm/id
if ((failures == 0)); then echo "ALL CHECKS PASSED"; else journalctl --no-pager -u althing; fi
