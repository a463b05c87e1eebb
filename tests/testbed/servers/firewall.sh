# An nftables gateway between two network namespaces, with a small HTTP API on port 8080.
#
# The API takes "Authorization: Bearer token": GET /deny, PUT /deny/ADDRESS with {"ttl": "24h", "comment": "..."},
# DELETE /deny/ADDRESS.
# `DIR/reach FROM` succeeds if 192.0.2.66 or 192.0.2.67 reaches the web server behind the gateway.
# For a gateway that runs Cordon's agent, see `testbed::servers::route_through`.
. "$(dirname "$0")/common.sh"

make_private /run
ip netns add gateway

# Connects a new namespace to the gateway, which takes the address NETWORK.1.
# Usage: attach NAMESPACE NETWORK HOST...
attach() {
  ip netns add "$1"
  ip -n gateway link add "$1" up type veth peer name eth0 netns "$1"
  ip -n gateway address add "$2.1/24" dev "$1"
  for host in "${@:3}"; do ip -n "$1" address add "$2.$host/24" dev eth0; done
  ip -n "$1" link set eth0 up
  ip -n "$1" route add default via "$2.1"
}
attach outside 192.0.2 66 67
attach inside 198.51.100 2
echo 1 | ip netns exec gateway tee /proc/sys/net/ipv4/ip_forward
ip netns exec gateway nft -f - <<'CONF'
table inet firewall {
  set denied { type ipv4_addr; flags timeout; }
  chain forward { type filter hook forward priority 0; ip saddr @denied drop; }
}
CONF

cat >api.py <<'PYTHON'
import http.server, ipaddress, json, os, re, socketserver, subprocess

def run_in(namespace, *command):
    return subprocess.run(["ip", "netns", "exec", namespace, *command], capture_output=True, text=True)

def respond(method, path, body):
    if path == "/deny":
        return 200, json.loads(run_in("gateway", "nft", "-j", "list set inet firewall denied").stdout)
    address = str(ipaddress.IPv4Address(path.rpartition("/")[2]))
    if path.startswith("/reach/"):
        failed = run_in("outside", "curl", "--connect-timeout", "1", "--interface", address, "http://198.51.100.2/").returncode
        return 504 if failed else 200, {}
    element = f"element inet firewall denied {{ {address}"
    if method == "PUT":
        ttl = json.loads(body or "{}").get("ttl", "1h")
        if not re.fullmatch(r"([0-9]{1,8}[smhd])+", ttl):
            raise ValueError(f"{ttl} is no duration")
        comment = json.loads(body or "{}").get("comment", "")
        if not re.fullmatch(r"[\w .:-]{0,128}", comment):
            raise ValueError("the comment has other characters than letters, digits, spaces and .:-_")
        options = f"timeout {ttl}" + (f' comment "{comment}"' if comment else "")
        # Only a new element gets a new timeout. The three commands are one transaction.
        result = run_in("gateway", "nft", f"add {element} }}; delete {element} }}; add {element} {options} }}")
        return 500 if result.returncode else 200, {"address": address, "ttl": ttl, "error": result.stderr}
    missing = run_in("gateway", "nft", f"{method.lower()} {element} }}").returncode
    return 404 if missing else 200, {"address": address}

class Api(http.server.BaseHTTPRequestHandler):
    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, answer = 401, {"error": "unauthorized"}
        if self.headers["Authorization"] == "Bearer token":
            try:
                status, answer = respond(self.command, self.path, body)
            except ValueError as error:
                status, answer = 400, {"error": str(error)}
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    do_GET = do_PUT = do_DELETE = serve

socketserver.ThreadingTCPServer((os.environ["ADDRESS"], 8080), Api).serve_forever()
PYTHON
cat >reach <<SCRIPT
#!/bin/sh
exec curl -fs -H 'Authorization: Bearer token' "http://$ADDRESS:8080/reach/\$1"
SCRIPT
chmod +x reach

background api python3 api.py
background www ip netns exec inside python3 -m http.server 80
wait_until ./reach 192.0.2.66
ready
