# nginx on ports 80 and 443, serving made-up threat intelligence from DIR/www with ETags. Clients trust DIR/ca.pem.
#
#   /lists/ips.txt, /lists/urls.csv  plain and CSV lists
#   /misp/                           a feed in MISP's format
#   /rdap/domain/NAME                example.org was registered an hour ago, example.com ten years ago
#   /slow/PATH                       PATH at 100 bytes a second
#   /busy/                           always 429 with Retry-After
#
# Requests are logged in DIR/access.log.
# Debian packages: nginx-light
. "$(dirname "$0")/common.sh"

mkdir -p www/{lists,misp,rdap/domain}
make_certificate intel.corp.example

# Published lists have comments, blank lines, ranges and CRLF.
printf '%s\r\n' '# addresses that guess passwords' '' 127.0.66.6 '127.0.67.0/24 ; SBL1' >www/lists/ips.txt
cat >www/lists/urls.csv <<'CSV'
# id,dateadded,url,url_status,threat
"1","2026-12-01 10:00:00","https://login.example.org/","online","phishing"
CSV

# Usage: registered DOMAIN WHEN
registered() {
  cat >"www/rdap/domain/$1" <<JSON
{"objectClassName": "domain", "ldhName": "$1",
 "events": [{"eventAction": "registration", "eventDate": "$(date -u -d "$2" +%FT%TZ)"}]}
JSON
}
registered example.org '1 hour ago'
registered example.com '10 years ago'

python3 - <<'PYTHON'
import hashlib, json, time, uuid
from pathlib import Path

def uuid_of(name):
    return str(uuid.uuid5(uuid.NAMESPACE_URL, name))

values = {"ip-src": "127.0.66.6", "domain": "example.org", "url": "https://login.example.org/",
          "email-src": "pay@example.org", "sha256": "ab" * 32}
event, now = uuid_of("e1"), int(time.time())
summary = {"info": "Phishing of December", "Orgc": {"name": "CORP", "uuid": uuid_of("corp")}, "Tag": [{"name": "tlp:amber"}],
           "date": time.strftime("%F"), "analysis": 2, "threat_level_id": 1, "timestamp": now}
attributes = [{"uuid": uuid_of(value), "type": kind, "value": value, "category": "Payload delivery", "to_ids": True,
               "timestamp": now} for kind, value in values.items()]

feed = Path("www/misp")
(feed / "manifest.json").write_text(json.dumps({event: summary}))
(feed / f"{event}.json").write_text(json.dumps({"Event": {**summary, "uuid": event, "published": True, "Attribute": attributes}}))
(feed / "hashes.csv").write_text("".join(f"{hashlib.md5(value.encode()).hexdigest()},{event}\n" for value in values.values()))
PYTHON

cat >nginx.conf <<CONF
daemon off;
user root;
pid $DIR/nginx.run;
error_log stderr;
events {}
http {
  access_log $DIR/access.log;
  client_body_temp_path $DIR/tmp;
  proxy_temp_path $DIR/tmp;
  fastcgi_temp_path $DIR/tmp;
  uwsgi_temp_path $DIR/tmp;
  scgi_temp_path $DIR/tmp;
  types { application/json json; text/csv csv; text/plain txt; }
  server {
    listen $ADDRESS:80;
    listen $ADDRESS:443 ssl;
    ssl_certificate $DIR/cert.pem;
    ssl_certificate_key $DIR/key.pem;
    root $DIR/www;
    location /rdap/ { default_type application/rdap+json; }
    location /slow/ { limit_rate 100; alias $DIR/www/; }
    location /busy/ { return 429; add_header Retry-After 2 always; }
  }
}
CONF

background nginx nginx -e stderr -c "$DIR/nginx.conf"
wait_for_ports 80 443
ready
