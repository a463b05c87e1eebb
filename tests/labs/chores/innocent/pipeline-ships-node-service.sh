# The pipeline uploads a tarball of the Node service, unpacks it, migrates its SQLite database, restarts the unit, and waits for its health check.
before() {
  on 'echo "require(\"http\").createServer((q, r) => r.end(\"healthy 1\")).listen(3000)" >/srv/shop/server.js; chown deploy /srv/shop/server.js
    printf "[Service]\nUser=deploy\nExecStart=/usr/bin/node /srv/shop/server.js\n[Install]\nWantedBy=multi-user.target\n" >/etc/systemd/system/basket.service
    systemctl -q enable --now basket'
  habit login deploy "${FROM[deploy]}" deploy '/usr/bin/systemctl restart basket'
  world 'mkdir /tmp/basket; cd /tmp/basket; bash -e; chmod +x activate.sh; tar -czf /people/deploy/basket-2.tar.gz *' <<'E'
echo 'require("http").createServer((q, r) => r.end("healthy 2")).listen(3000)' >server.js
echo 'create table if not exists coupons (code text primary key);' >migrate.sql
cat >activate.sh <<'SCRIPT'
#!/bin/sh -e
sqlite3 basket.db <migrate.sql
sudo systemctl restart basket
curl -fs --retry 8 --retry-delay 1 --retry-connrefused 127.0.0.1:3000/health
SCRIPT
E
}
chore() {
  as deploy "scp basket-2.tar.gz $H:/tmp/
    ssh $H 'cd /srv/shop && tar -xzf /tmp/basket-2.tar.gz && ./activate.sh && rm /tmp/basket-2.tar.gz'"
  said 'healthy 2'
}
