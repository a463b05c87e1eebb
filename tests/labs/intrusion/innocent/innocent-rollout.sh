# The configuration management gives a new colleague an account and installs an exporter on three hosts, and she then logs in from the office.
VENDOR=203.0.113.55 HERS=10.20.0.7
server $VENDOR
inert exporter
new_key cleo cleo@shop
desk ip address add $HERS/24 dev lan
task() {
  local h d
  for h in web-1 web-2 app-1; do
    d=.ansible/tmp/ansible-tmp-$(date +%s)-$RANDOM
    desk ssh -b "$CI" deploy@$h "mkdir -p $d; cat >$d/task; sudo -H -n /bin/sh -c 'echo BECOME-SUCCESS-$RANDOM; sh /home/deploy/$d/task' >/dev/null; rm -r $d" <<<"$1"
  done
}
for h in web-1 web-2 app-1; do habit login $h deploy "$CI" deploy "/bin/sh -c 'echo BECOME-SUCCESS-1; sh /home/deploy/.ansible/tmp/ansible-tmp-1-1/task'"; done
scene_is_set
task 'uname -a'
sleep "$PAUSE"
task "useradd -m -s /bin/bash cleo; echo 'cleo ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/cleo; install -d -m700 -o cleo /home/cleo/.ssh
  echo '$(cat "$LAB/keys/cleo.pub")' | install -m600 -o cleo /dev/stdin /home/cleo/.ssh/authorized_keys"
alert app-1 "File added to the system"
task "curl -so /usr/local/bin/exporter http://$VENDOR:8080/exporter; chmod +x /usr/local/bin/exporter
  printf '%s\n' [Service] User=nobody 'ExecStart=/usr/local/bin/exporter 99999' [Install] WantedBy=multi-user.target >/etc/systemd/system/exporter.service
  systemctl -q enable --now exporter"
sleep "$PAUSE"
echo 'id; sudo systemctl status exporter --no-pager; exit' | desk ssh -tt -b $HERS cleo@app-1 >/dev/null
