# A queue worker dies on a malformed order, systemd restarts it and tells the team's chat, and the worker finishes the queue.
before() {
  on 'install -d -o deploy /srv/shop/{queue,taken}; cat >/srv/shop/worker.py' <<'E'
import json, pathlib, subprocess, time
while True:
    for job in sorted(pathlib.Path("queue").glob("*.json")):
        order = json.loads(job.rename(f"taken/{job.name}").read_text())
        subprocess.run(["zip", "-qj", f"taken/{order['id']}.zip", f"taken/{job.name}"], check=True)
    time.sleep(2)
E
  on 'install /dev/stdin /usr/local/bin/tell-chat' <<'E'
#!/bin/sh
[ "$SERVICE_RESULT" = success ] || curl -fsS -d "text=The worker on $(hostname) has ended with $EXIT_STATUS" https://api.vendor.example/chat
E
  on 'cat >/etc/systemd/system/worker.service; systemctl -q enable --now worker' <<'E'
[Service]
User=deploy
WorkingDirectory=/srv/shop
ExecStart=/usr/bin/python3 worker.py
ExecStopPost=/usr/local/bin/tell-chat
Restart=on-failure
RestartSec=3
[Install]
WantedBy=multi-user.target
E
}
chore() {
  local queue
  queue=$(files)/srv/shop/queue
  echo '{"id": 1}' >"$queue/1.json"
  echo '{"id": ' >"$queue/2.json"
  echo '{"id": 3}' >"$queue/3.json"
  soon has /srv/shop/taken/3.zip
}
