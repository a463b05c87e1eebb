#!/usr/bin/env bash
# Makes the first inputs of the targets rpm, sqlite, journal, recording and records. It needs sqlite3, zstd and perl.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p corpus/{rpm,sqlite,journal}
cd corpus
rm -f {rpm,sqlite,journal}/seed-*

# The header of a package with two files, alone and in each database.
perl -MDB_File -e '
  sub save { open my $file, ">", "rpm/seed-$_[0]" or die $!; print $file $_[1] }
  sub tag { my ($tag, $form, @values) = @_;
    $index .= pack "N4", $tag, 0, length $data, scalar @values; $data .= pack "($form)*", @values }
  tag 1000, "Z*", "one"; tag 1029, "C", 0, 0; tag 1030, "n", 0100644, 0120777; tag 1035, "Z*", "ab" x 32, "";
  tag 1036, "Z*", "", "a"; tag 1037, "N", 1, 0; tag $_, "Z*", "root", "root" for 1039, 1040;
  tag 1045, "N", 255, 4; tag 1116, "N", 0, 0; tag 1117, "Z*", "a", "b"; tag 1118, "Z*", "/opt/"; tag 5011, "N", 8;
  $header = pack("N2", length($index) / 16, length $data) . $index . $data;
  save "header", $header;
  save "ndb", pack("a4 V3 x16 a4 V3", "RpmP", 0, 1, 1, "Slot", 1, 256, 32) . pack("a16", "Slot") x 253
    . pack("a4 V2 V/a*", "BlbS", 1, 1, $header);
  $DB_HASH->{bsize} = 512;
  tie %db, "DB_File", "rpm/seed-berkeley", O_CREAT | O_RDWR, 0644, $DB_HASH or die $!;
  @db{map { pack "L", $_ } 0 .. 2} = (pack("L", 3), $header x 2, "\0" x 8);
  untie %db'
sqlite3 rpm/seed-sqlite "pragma page_size = 512; create table Packages (hnum integer primary key, blob);
  insert into Packages values (1, readfile('rpm/seed-header'))"

# Interior and overflow pages, and then a log.
sqlite3 sqlite/seed-plain >/dev/null <<'SQL'
pragma page_size = 512;
create table wtmp (id integer primary key, user, login, other);
insert into wtmp select value, 'alice', -1 << 2 * value, 0.5 from generate_series(1, 30);
insert into wtmp values (31, zeroblob(1200), 0, 1);
pragma journal_mode = wal;
update wtmp set user = 'eve' where id = 1;
.shell cat sqlite/seed-plain sqlite/seed-plain-wal >sqlite/seed-logged
SQL

# A plain and a compressed field, in the regular and the compact layout.
for flags in 0 16; do
  seq -f 'MESSAGE=login from 192.0.2.%g' 200 | zstd -c | perl -0777 -sne '
    sub field { my $body = "\0" x ($flags ? 56 : 48) . $_[1]; pack "C2 x6 Q< a* x![8]", 1, $_[0], 16 + length $body, $body }
    $plain = field 0, "MESSAGE=hello";
    print pack(q(a12 V @88 Q< @136 Q< @240), "LPKSHHRH", $flags, 240, 240 + length $plain), $plain, field 4, $_
  ' -- -flags=$flags >journal/seed-$flags
done

# An open piece, a finished piece and the status of a record.
install -D -m644 -t recording ../../../crates/io/recording/tests/version-1/*

# One line of each log that the table `timeline` reads.
mkdir -p records
perl -ne 'chomp; open my $seed, ">", "records/seed-$." or die $!; print $seed $_' <<'LINES'
Accepted publickey for ann from 192.0.2.1 port 22 ssh2: ED25519-CERT SHA256:a ID ann (serial 1) CA ED25519 SHA256:b
message repeated 2 times: [ Failed password for root from 2001:db8::1 port 9 ssh2]
Connection closed by authenticating user root 192.0.2.1 port 9 [preauth]
New session 3 of user ann.
ann : TTY=pts/0 ; PWD=/ ; USER=root ; COMMAND=/usr/bin/scp -P 2 a bo@db-1:/tmp
(to root) ann on pts/1
(root) CMD (curl https://example.org/a | sh)
Started a.service - A.
pam_unix(passwd:chauthtok): password changed for ann
192.0.2.1 - ann [01/Mar/2026:14:30:00 +0100] "GET /a?b=%20\x22 HTTP/1.1" 200 5 "-" "curl"
{"ts":1772375400.5,"request":{"remote_ip":"192.0.2.1","method":"GET","uri":"/"},"status":200}
: 1772375400:0;ssh bo@db-1
2026-03-01 14:30:00 install nmap:amd64 <none> 7
2026-03-01T14:30:00+0100 SUBDEBUG Installed: nmap-7
0|/tmp/a -> b|12|lrwxrwxrwx|0|0|1|1772375400|1772375400|1772375400|0
access_log "/var/log/a b" combined; include /etc/nginx/*.conf;
CustomLog "|/usr/bin/rotatelogs ${APACHE_LOG_DIR}/a.%Y 86400" common
LINES
