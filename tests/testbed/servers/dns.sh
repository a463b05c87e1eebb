# Knot DNS on port 53 with SPF, DKIM and DMARC records, and mails that dkimpy signed for them.
#
#   example.com       SPF, DKIM (s1: RSA, s2: Ed25519, revoked) and a DMARC policy that rejects
#   example.net       SPF that fails softly, and a DMARC policy that only reports
#   example.org       no mail records
#   loop.example.org  SPF that includes itself
#   dead.example.org  SERVFAIL
#   bl.example        a DNS block list that has 127.0.66.6
#   all.example       a block list that has every address
#   zen.spamhaus.org  a stand-in with the real list's codes: 127.0.66.6 is infected, 127.0.66.7 a home address
#
# Each of DIR/mails/*.eml has its expected result in the header X-Expect.
# Debian packages: knot knot-dnsutils python3-dkim python3-nacl
. "$(dirname "$0")/common.sh"

mkdir zones mails db
openssl genrsa -traditional -out rsa.pem 2048
openssl genpkey -algorithm ed25519 -out ed25519.pem
rsa_public=$(openssl pkey -in rsa.pem -pubout -outform DER | base64 -w0)
ed25519_public=$(openssl pkey -in ed25519.pem -pubout -outform DER | tail -c 32 | base64)
openssl pkey -in ed25519.pem -outform DER | tail -c 32 | base64 >ed25519.seed

cat >knot.conf <<CONF
server:
  listen: $ADDRESS@53
  rundir: $DIR
database:
  storage: $DIR/db
log:
  - target: stderr
    any: info
template:
  - id: default
    storage: $DIR/zones
zone:
  # This zone has no file, so Knot answers SERVFAIL.
  - domain: dead.example.org
CONF

# Usage: zone NAME RECORD...
zone() {
  printf '%s\n' '$TTL 5' '@ SOA ns hostmaster 1 5 5 60 5' '@ NS ns' "ns A $ADDRESS" "${@:2}" >"zones/$1.zone"
  echo "  - domain: $1" >>knot.conf
}
# A string in a TXT record has at most 255 bytes, so the RSA key takes two.
zone example.com \
  '@ TXT "v=spf1 ip4:127.0.66.10 include:_spf.example.com -all"' \
  '_spf TXT "v=spf1 ip4:127.0.66.11 ~all"' \
  "s1._domainkey TXT \"v=DKIM1; k=rsa; p=${rsa_public:0:200}\" \"${rsa_public:200}\"" \
  "s2._domainkey TXT \"v=DKIM1; k=ed25519; p=$ed25519_public\"" \
  'revoked._domainkey TXT "v=DKIM1; p="' \
  '_dmarc TXT "v=DMARC1; p=reject; adkim=s; aspf=s; rua=mailto:dmarc@example.com"'
zone example.net '@ TXT "v=spf1 ~all"' '_dmarc TXT "v=DMARC1; p=none"'
zone example.org '@ A 127.0.66.6'
zone loop.example.org '@ TXT "v=spf1 include:loop.example.org -all"'
zone bl.example '2.0.0.127 A 127.0.0.2' '6.66.0.127 A 127.0.0.2' '6.66.0.127 TXT "brute force, seen today"'
zone all.example '* A 127.0.0.2'
zone zen.spamhaus.org '6.66.0.127 A 127.0.0.4' '6.66.0.127 A 127.0.0.10' '7.66.0.127 A 127.0.0.10'
background knotd knotd -c "$DIR/knot.conf"

python3 - <<'PYTHON'
from email.utils import formatdate
from pathlib import Path
import dkim

RSA = (b"s1", "rsa.pem", b"rsa-sha256")
ED25519 = (b"s2", "ed25519.seed", b"ed25519-sha256")

def mail(name, expected, domain="example.com", ip="127.0.66.6", envelope=None, key=None, tamper=False):
    message = (
        f"From: Payroll <pay@{domain}>\r\nTo: user01@corp.example\r\nSubject: Your payslip {name}\r\n"
        f"Date: {formatdate()}\r\nMessage-ID: <{name}@{domain}>\r\nMIME-Version: 1.0\r\n"
        "Content-Type: text/plain; charset=utf-8\r\n\r\nSee https://login.example.org/\r\n"
    ).encode()
    if key:
        selector, file, algorithm = key
        signed = [b"from", b"to", b"subject", b"date", b"message-id"]
        message = dkim.sign(message, selector, domain.encode(), Path(file).read_bytes(),
                            include_headers=signed, signature_algorithm=algorithm) + message
    if tamper:
        message = message.replace(b"https://login", b"https://log1n")
    envelope = envelope or domain
    delivery = (
        f"Return-Path: <pay@{envelope}>\r\nReceived: from mx.{envelope} (unknown [{ip}])\r\n"
        "\tby mail.corp.example (Postfix) with ESMTP id 4Xyz\r\n"
        f"\tfor <user01@corp.example>; {formatdate()}\r\nX-Expect: {expected}\r\n"
    ).encode()
    Path(f"mails/{name}.eml").write_bytes(delivery + message)

mail("good", "spf=pass dkim=pass dmarc=pass", ip="127.0.66.10", key=RSA)
mail("ed25519", "spf=pass dkim=pass dmarc=pass", ip="127.0.66.11", key=ED25519)
mail("forwarded", "spf=fail dkim=pass dmarc=pass", key=RSA)
mail("changed", "spf=fail dkim=fail dmarc=fail", key=RSA, tamper=True)
mail("unsigned", "spf=fail dkim=none dmarc=fail")
mail("not-aligned", "spf=pass dkim=none dmarc=fail", "example.net", ip="127.0.66.10", envelope="example.com")
mail("soft", "spf=softfail dkim=none dmarc=fail", "example.net")
mail("nothing", "spf=none dkim=none dmarc=none", "example.org")
mail("loop", "spf=permerror dkim=none dmarc=none", "loop.example.org")
mail("dead", "spf=temperror dkim=none dmarc=temperror", "dead.example.org")
PYTHON

serves() { [ -n "$(kdig +short +time=1 +retry=0 "@$ADDRESS" "$1" SOA)" ]; }
for file in zones/*.zone; do wait_until serves "$(basename "$file" .zone)"; done
ready
