# Imitates a machine with the Debian package. Runs in namespaces of its own, with the binary as $0.
set -eux
# Outside its namespaces, this script would hide the machine's own folders and users.
test $$ = 1
exec 3<"$0"
for dir in /run /srv /var/lib /lib/systemd/system; do mount -t tmpfs -o mode=755 none "$dir"; done
touch /run/althing-binary /lib/systemd/system/althing.service
mount --no-canonicalize --bind /proc/self/fd/3 /run/althing-binary
printf '%s::/:/bin/sh\n' root:x:0:0 althing:x:900:900 ada:x:901:900 >/run/passwd
printf '%s:\n' root:x:0 althing:x:900 >/run/group
mount --bind /run/passwd /etc/passwd
mount --bind /run/group /etc/group
ip link set lo up
unset ALTHING_DATA ALTHING_CACHE XDG_CACHE_HOME XDG_CONFIG_HOME XDG_DATA_HOME
cd /

althing() { /run/althing-binary "$@"; }
ada() { HOME=/srv/ada setpriv --reuid ada --regid althing --clear-groups /run/althing-binary "$@"; }
says() { [[ $("${@:2}" 2>&1) == *"$1"* ]]; }

# A prepared folder, whose parent the user cannot write.
install -d -o ada /srv/ada /srv/prepared
ada --data /srv/prepared init

# A volume, which belongs to root at first.
mkdir /srv/volume
mount -t tmpfs none /srv/volume
mkdir -m 700 /srv/volume/lost+found
says "sudo chown 901 /srv/volume" ada --data /srv/volume init
chown 901 /srv/volume
ada --data /srv/volume init

# The service's directory is a link. Other files behind it keep their owner.
mkdir -p /srv/disk/films
ln -s /srv/disk /var/lib/althing
says "is not empty" althing init
test "$(stat -c %U /srv/disk/films)" = root
rmdir /srv/disk/films
althing init
test -z "$(find /srv/disk ! -user althing)"
says "only while it runs" ada --key founder --later kv put /a 1

althing up --set data.disk_low_water_bytes=1048576 &
until ada kv put /a 1; do
    kill -0 $!
    ((SECONDS < 300))
    sleep 0.2
done
says "config set http.listen 0.0.0.0:3000" althing up
althing grant "key:$(ada key show founder)" sys/put
ada --key founder outbox flush
ada --key founder --later kv put /a 2

says "sudo install -d -o althing /srv/usb" althing backup /srv/usb/ --unencrypted
install -d -o althing /srv/usb
althing backup /srv/usb/ --unencrypted
says "use sudo" ada backup /srv/usb/ --check
althing backup /srv/usb/ --check
