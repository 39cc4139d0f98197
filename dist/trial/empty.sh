# Runs in a root that has only Debian's base system: no systemd, no compiler, no network.
. /trial/common.sh

step "install"
says "sudo althing up" dpkg -i /trial/althing.deb
test -f /usr/share/man/man1/althing-kv-put.1.gz
bash -n /usr/share/bash-completion/completions/althing

step "althing up shows the page"
althing up --board simulated >/tmp/up 2>&1 &
eventually grep -q '#token=' /tmp/up
says '<script' page
says althing stat -c %U /proc/$!
test -f ~root/.config/althing/keys/founder.key

step "plugins, programs, extensions and tasks need no tools"
has_readings() { althing readings list | grep -q bme680; }
eventually has_readings
althing packages install counter counter-python
althing call counter increment
althing extension install vault --grant none
althing job install photo-thumbnails
althing plugins install gps
test -z "$(find /var/lib/althing ! -user althing)"

step "only root and the group reach the node"
useradd --create-home ada
says "group althing" runuser -u ada althing status
usermod -aG althing ada
runuser -u ada althing kv put /notes/first hello
says '#token=' runuser -u ada althing up
says "with sudo" runuser -u ada althing plugins install gps

step "purge keeps the data"
kill $!
wait $!
dpkg --purge althing
test -f /var/lib/althing/realm/id
((failures == 0)) || { cat /tmp/up; exit 1; }
