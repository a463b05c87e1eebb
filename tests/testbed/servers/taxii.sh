# medallion, the TAXII 2.1 reference server, at http://ADDRESS:5000/taxii2/. User: cordon, password "taxii".
#
# The collection /api1/collections/91a7b528-80eb-42ed-a74d-c6fbd5a26116/ has 34 made-up indicators, 20 on a page.
# Debian has no package of medallion. `tests/testbed/servers/install` takes it from PyPI.
# Debian packages: python3-venv
. "$(dirname "$0")/common.sh"

MEDALLION=/opt/cordon-testbed/medallion/bin/medallion
if [ ! -x $MEDALLION ]; then
  echo "$MEDALLION is missing; run: tests/testbed/servers/install taxii" >&2
  exit 1
fi

python3 - <<'PYTHON'
import json, os, time, uuid
from pathlib import Path

STIX = "application/stix+json;version=2.1"
values = [("ipv4-addr", "127.0.66.6"), ("domain-name", "example.org"), ("url", "https://login.example.org/"),
          ("email-addr", "pay@example.org")] + [("ipv4-addr", f"127.0.67.{n}") for n in range(1, 31)]
objects, manifest = [], []
for number, (kind, value) in enumerate(values):
    name = f"indicator--{uuid.uuid5(uuid.NAMESPACE_URL, value)}"
    at = time.strftime("%FT%T.000Z", time.gmtime(time.time() - 3600 + number))
    objects.append({"type": "indicator", "spec_version": "2.1", "id": name, "created": at, "modified": at, "valid_from": at,
                    "pattern_type": "stix", "pattern": f"[{kind}:value = '{value}']", "confidence": 85,
                    "indicator_types": ["malicious-activity"], "labels": ["brute-force" if kind == "ipv4-addr" else "phishing"]})
    manifest.append({"id": name, "date_added": at, "version": at, "media_type": STIX})

root = f"http://{os.environ['ADDRESS']}:5000/api1/"
Path("data.json").write_text(json.dumps({
    "/discovery": {"title": "Test", "default": root, "api_roots": [root]},
    "api1": {
        "information": {"title": "One", "versions": ["application/taxii+json;version=2.1"], "max_content_length": 1 << 20},
        "status": [],
        "collections": [{"id": "91a7b528-80eb-42ed-a74d-c6fbd5a26116", "title": "Indicators", "can_read": True,
                         "can_write": True, "media_types": [STIX], "objects": objects, "manifest": manifest}],
    },
}))
PYTHON
cat >taxii.json <<JSON
{"backend": {"module": "medallion.backends.memory_backend", "module_class": "MemoryBackend", "filename": "$DIR/data.json"},
 "users": {"cordon": "taxii"}, "taxii": {"max_page_size": 20}}
JSON

background taxii $MEDALLION --host "$ADDRESS" --port 5000 taxii.json
wait_for_ports 5000
ready
