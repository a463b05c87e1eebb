# HAProxy as a web proxy on port 3128. It answers 403 to what is on its block lists, and 200 to everything else.
#
# The lists are changed by HTTP on port 8080 or HTTPS on 8443 (DIR/ca.pem), with "Authorization: Bearer token":
#
#   PUT or DELETE /deny/ADDRESS      a client
#   GET, PUT or DELETE /blocks/ADDRESS  a client, until a time: the API of the integration `haproxy`
#   PUT or DELETE /blocklist/SHA256  a link; the body of PUT is {"url": "..."}
#
# HAProxy's runtime API is on port 9999 and on DIR/haproxy.sock. Requests are logged in DIR/haproxy.out.
# BACKEND=HOST:PORT also makes it a reverse proxy for that server, with HTTPS on port 443.
# Debian packages: haproxy
. "$(dirname "$0")/common.sh"

touch denied.acl urls.acl hashes.map blocks.map
make_certificate proxy.corp.example
cat cert.pem key.pem >bundle.pem
cat >haproxy.cfg <<CONF
global
  log stdout format raw daemon
  stats socket $DIR/haproxy.sock mode 600 level admin
  stats socket ipv4@$ADDRESS:9999 level admin
  maxconn 200
defaults
  mode http
  log global
  option httplog
  timeout connect 5s
  timeout client 30s
  timeout server 30s
frontend proxy
  bind $ADDRESS:3128
  http-request deny deny_status 403 if { src -f $DIR/denied.acl }
  http-request set-var(txn.now) date
  http-request deny if { src,regsub(^::ffff:,),map_str($DIR/blocks.map),field(1,:),sub(txn.now) -m int gt 0 }
  http-request deny deny_status 403 if { url -f $DIR/urls.acl }
  http-request return status 200 content-type text/plain string "the internet"
frontend api
  bind $ADDRESS:8080
  bind $ADDRESS:8443 ssl crt $DIR/bundle.pem
  option http-buffer-request
  acl put method PUT
  acl delete method DELETE
  http-request return status 401 unless { req.hdr(authorization) -m str "Bearer token" }
  acl blocks path_beg /blocks/
  http-request set-var(txn.address) path,field(3,/)
  http-request set-map($DIR/blocks.map) %[var(txn.address)] %[req.body,json_query('\$.entry')] if blocks METH_PUT
  http-request del-map($DIR/blocks.map) %[var(txn.address)] if blocks METH_DELETE
  http-request set-var(txn.entry) var(txn.address),map_str($DIR/blocks.map,0:)
  http-request return content-type application/json lf-string '{"now":%[date],"entry":"%[var(txn.entry)]"}' if blocks
  http-request del-acl($DIR/denied.acl) %[path,field(3,/)] if { path_beg /deny/ } put or { path_beg /deny/ } delete
  http-request add-acl($DIR/denied.acl) %[path,field(3,/)] if { path_beg /deny/ } put
  http-request set-var(txn.old) path,field(3,/),map_str($DIR/hashes.map) if { path_beg /blocklist/ }
  http-request del-acl($DIR/urls.acl) %[var(txn.old)] if { var(txn.old) -m found }
  http-request del-map($DIR/hashes.map) %[path,field(3,/)] if { path_beg /blocklist/ } delete
  http-request set-map($DIR/hashes.map) %[path,field(3,/)] %[req.body,json_query('\$.url')] if { path_beg /blocklist/ } put
  http-request add-acl($DIR/urls.acl) %[req.body,json_query('\$.url')] if { path_beg /blocklist/ } put
  http-request return status 200 content-type application/json string '{"ok":true}' if put or delete
  http-request return status 404
CONF
[ -z "${BACKEND:-}" ] || cat >>haproxy.cfg <<CONF
listen reverse
  bind $ADDRESS:443 ssl crt $DIR/bundle.pem
  option forwardfor
  server backend $BACKEND
CONF

background haproxy haproxy -db -f "$DIR/haproxy.cfg"
wait_for_ports 3128 8080
ready
