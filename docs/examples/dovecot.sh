#!/bin/sh
# A mail server to try Althing with: Debian's dovecot-imapd 2.3, for any user with the password "sesame".
#
#   sh dovecot.sh LINK 127.0.0.1:PORT [SETTING...]
#
# LINK becomes a link to the mailbox. A file in LINK/new is a new mail, and LINK/log is the server's log.
# The server runs until Ctrl-C, and its mailbox ends with it.
set -eu
link=$1 host=${2%:*} port=${2##*:}
shift 2
PATH=$PATH:/usr/sbin
command -v dovecot >/dev/null || { echo "dovecot: is missing; install dovecot-imapd" >&2; exit 1; }
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir "$dir/mail" "$dir/mail/new" "$dir/mail/cur" "$dir/mail/tmp"
ln -sT "$dir/mail" "$link"
# A process of the server may still write when its parent has ended.
trap 'rm -rf "$link" "$dir" 2>/dev/null || { sleep 1; rm -rf "$dir"; }' EXIT

# Dovecot gives no mail to root.
user=$(id -un) as=
if [ "$user" = root ]; then
    user=nobody
    as="--reuid $user --regid $(id -g $user) --clear-groups"
fi
cat >"$dir/conf" <<END
base_dir = $dir/run
state_dir = $dir/state
log_path = $dir/mail/log
protocols = imap
listen = $host
ssl = no
disable_plaintext_auth = no
default_login_user = $user
default_internal_user = $user
default_internal_group = $(id -gn "$user")
first_valid_uid = 1
mail_location = maildir:$dir/mail
auth_mechanisms = plain xoauth2
auth_failure_delay = 0
passdb {
  driver = static
  args = password=sesame
}
userdb {
  driver = static
  args = uid=$user gid=$(id -g "$user") home=$dir
}
service anvil {
  chroot =
  unix_listener anvil-auth-penalty {
    mode = 0
  }
}
service imap-login {
  chroot =
  inet_listener imap {
    port = $port
  }
  inet_listener imaps {
    port = 0
  }
}
END
printf '%s\n' "$@" >>"$dir/conf"
chown -R "$user" "$dir"

setpriv $as --pdeathsig TERM dovecot -F -c "$dir/conf" &
server=$!
trap 'kill $server; wait $server || :; exit 0' INT TERM
until grep -qs 'starting up' "$dir/mail/log"; do
    kill -0 $server
    sleep 0.05
done
echo "dovecot listens at imap://$host:$port"
wait $server
