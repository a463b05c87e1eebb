# ClamAV's daemon on port 3310 and on DIR/clamd.sock. It accepts streams of up to 1 MiB, and has three signatures:
#
#   Test.Marker-1  the text CORDON-TEST-MALWARE
#   Test.Hash-1    the hash of DIR/by-hash.bin
#   YARA.maldoc    the words AutoOpen and powershell together
#
# Debian packages: clamav-daemon
. "$(dirname "$0")/common.sh"

mkdir db
echo "Test.Marker-1:0:*:$(printf CORDON-TEST-MALWARE | od -An -tx1 | tr -d ' \n')" >db/test.ndb
echo 'bad by its hash' >by-hash.bin
echo "$(sha256sum <by-hash.bin | cut -d' ' -f1):$(stat -c %s by-hash.bin):Test.Hash-1:73" >db/test.hsb
echo 'rule maldoc { strings: $a = "AutoOpen" nocase $b = "powershell" nocase condition: $a and $b }' >db/test.yar
cat >clamd.conf <<CONF
Foreground yes
User root
DatabaseDirectory $DIR/db
LocalSocket $DIR/clamd.sock
TCPSocket 3310
TCPAddr $ADDRESS
StreamMaxLength 1M
AlertExceedsMax yes
MaxThreads 4
SelfCheck 0
ConcurrentDatabaseReload no
LogTime yes
CONF

background clamd clamd --config-file="$DIR/clamd.conf"
wait_for_ports 3310
ready
