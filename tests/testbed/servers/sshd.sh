# OpenSSH on port 22, with PAM, journald and rsyslog. Its machine gets private copies of /etc, /home, /run and /dev.
#
# Accounts: alice and bob, password "correct-horse". alice also has the key DIR/alice_key.
# Logs: DIR/auth.log, DIR/auth.traditional.log, DIR/auth.rfc5424.log, and the journal in DIR/run/log/journal.
# A line written to the pipe DIR/rotate rotates the journal. The pipe DIR/rotated then has the exit code.
# Settings: REPEATED=on folds repeated lines, as rsyslog does on Ubuntu.
# Debian packages: dbus openssh-client openssh-server procps rsyslog sshpass systemd
. "$(dirname "$0")/common.sh"

# The copy of /etc is in memory, so that the computer's secrets are never written to the folder.
mkdir -p dev etc home run/{sshd,systemd/journal,log/journal}
make_private etc
cp -a /etc/. etc
for folder in etc home run; do mount --bind "$folder" "/$folder"; done
make_private /var/log
install -m 664 /dev/null /run/utmp
[ -s /etc/machine-id ] || openssl rand -hex 16 >/etc/machine-id

make_private dev
for device in null zero full random urandom tty; do
  touch "dev/$device"
  mount --bind "/dev/$device" "dev/$device"
done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin
ln -s /run/systemd/journal/dev-log dev/log
mount --rbind dev /dev

uid=4001
for user in alice bob; do
  sed -i "/^$user:/d" /etc/{passwd,shadow,group}
  echo "$user:x:$uid:$uid::/home/$user:/bin/sh" >>/etc/passwd
  echo "$user:$(openssl passwd -6 correct-horse):19000:0:99999:7:::" >>/etc/shadow
  echo "$user:x:$uid:" >>/etc/group
  install -d -m 700 -o $uid -g $uid "/home/$user" "/home/$user/.ssh"
  uid=$((uid + 1))
done
for key in host_key alice_key; do ssh-keygen -q -t ed25519 -N '' -f $key; done
cp alice_key.pub /home/alice/.ssh/authorized_keys

cat >sshd_config <<CONF
ListenAddress $ADDRESS:22
HostKey $DIR/host_key
PidFile none
UsePAM yes
AllowUsers alice bob
PasswordAuthentication yes
KbdInteractiveAuthentication no
MaxStartups 100:30:200
Subsystem sftp internal-sftp
CONF
# Without `nodelay`, each wrong password takes two seconds.
cat >/etc/pam.d/sshd <<'CONF'
auth     required pam_unix.so nodelay
account  required pam_unix.so
session  required pam_unix.so
password required pam_unix.so
CONF
printf '[Journal]\nForwardToSyslog=yes\nRateLimitIntervalSec=0\nReadKMsg=no\nAudit=\n' >/etc/systemd/journald.conf
cat >rsyslog.conf <<CONF
\$RepeatedMsgReduction ${REPEATED:-off}
module(load="imuxsock" SysSock.Name="/run/systemd/journal/syslog" SysSock.RateLimit.Interval="0")
\$WorkDirectory $DIR
auth,authpriv.* action(type="omfile" file="$DIR/auth.log")
auth,authpriv.* action(type="omfile" file="$DIR/auth.traditional.log" template="RSYSLOG_TraditionalFileFormat")
auth,authpriv.* action(type="omfile" file="$DIR/auth.rfc5424.log" template="RSYSLOG_SyslogProtocol23Format")
CONF

# journald drops the lines that do not fit into rsyslog's socket. Its queue holds 10 in a new network namespace, and 512
# on a host that systemd has booted.
echo 512 >/proc/sys/net/unix/max_dgram_qlen
background rsyslogd rsyslogd -n -iNONE -f "$DIR/rsyslog.conf"
wait_until test -S /run/systemd/journal/syslog
background journald /lib/systemd/systemd-journald
wait_until test -S /run/systemd/journal/dev-log
mkfifo rotate rotated
background rotator sh -c 'while read -r _ <rotate; do journalctl --rotate; echo $? >rotated; done'
background sshd /usr/sbin/sshd -D -f "$DIR/sshd_config"
wait_until grep 'Server listening' auth.log
ready
