# A receiver of traces by OTLP/HTTP at http://ADDRESS:4318. It decodes them with OpenTelemetry's own Python package.
#
# It wants the bearer token "token". Each request becomes one line of JSON in DIR/traces.jsonl, with ids in hex.
# While the file DIR/busy exists, it answers 503 and appends a line to that file.
# Debian has no package of opentelemetry-proto. `tests/testbed/servers/install` takes it from PyPI.
# Debian packages: python3-venv
. "$(dirname "$0")/common.sh"

PYTHON=/opt/cordon-testbed/otlp/bin/python
if ! $PYTHON -c 'import opentelemetry.proto'; then
  echo "opentelemetry-proto is missing; run: tests/testbed/servers/install otlp" >&2
  exit 1
fi

cat >receiver.py <<'PYTHON'
import base64, json, os
from http.server import BaseHTTPRequestHandler, HTTPServer
from google.protobuf.json_format import MessageToJson
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest


def with_hex_ids(fields):
    return {name: base64.b64decode(value).hex() if name.endswith("Id") else value for name, value in fields.items()}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        self.send_response(self.receive(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_header("Content-Type", "application/x-protobuf")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def receive(self, body):
        if self.path != "/v1/traces":
            return 404
        if self.headers["Authorization"] != "Bearer token":
            return 401
        if self.headers["Content-Type"] != "application/x-protobuf":
            return 415
        if os.path.exists("busy"):
            with open("busy", "a") as busy:
                print("refused", file=busy)
            return 503
        request = ExportTraceServiceRequest.FromString(body)
        # A field with a wrong number or type would be kept as an unknown one.
        size = request.ByteSize()
        request.DiscardUnknownFields()
        if request.ByteSize() != size:
            return 400
        with open("traces.jsonl", "a") as traces:
            print(json.dumps(json.loads(MessageToJson(request), object_hook=with_hex_ids)), file=traces)
        return 200


HTTPServer((os.environ["ADDRESS"], 4318), Receiver).serve_forever()
PYTHON

touch traces.jsonl
background otlp $PYTHON receiver.py
wait_for_ports 4318
ready
