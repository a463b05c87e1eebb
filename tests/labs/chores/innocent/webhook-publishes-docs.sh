# The Git hosting service calls the webhook daemon after a push, and its script pulls the manual and publishes it.
before() {
  world "mkdir -p /tmp/manual /srv/live/$VENDOR; cd /tmp/manual; git init -q; echo 'First edition' >index.html; git add .; git commit -qm Start
    git clone -q --bare . /srv/live/$VENDOR/manual.git; git -C /srv/live/$VENDOR/manual.git update-server-info"
  on 'install /dev/stdin /usr/local/bin/publish-manual' <<'E'
#!/bin/sh -e
cd /home/deploy/manual
git pull -q --ff-only
rsync -a --delete --exclude .git ./ /var/www/html/manual/
curl -fsS -d "text=Published $(git rev-parse --short HEAD)" https://api.vendor.example/chat
E
  on 'cat >/etc/webhook.conf; install -d -o deploy /var/www/html/manual
    runuser -l deploy -c "git clone -q https://git.vendor.example/manual.git"
    printf "[Service]\nUser=deploy\n" | install -D -m644 /dev/stdin /etc/systemd/system/webhook.service.d/user.conf
    systemctl daemon-reload; systemctl -q enable --now webhook' <<'E'
[{"id": "manual", "execute-command": "/usr/local/bin/publish-manual", "include-command-output-in-response": true,
  "trigger-rule": {"match": {"type": "value", "value": "made-up", "parameter": {"source": "header", "name": "X-Gitlab-Token"}}}}]
E
}
chore() {
  world "cd /tmp/manual; echo 'Second edition' >index.html; git commit -qam Revise
    git push -q /srv/live/$VENDOR/manual.git main; git -C /srv/live/$VENDOR/manual.git update-server-info"
  AT=$VENDOR visit :9000/hooks/manual -H 'X-Gitlab-Token: made-up' --json '{"ref": "refs/heads/main"}'
  has /var/www/html/manual/index.html 'Second edition'
}
