# Ann, in a hotel on an address that is new for her, uses her usual key to replace the expired payment token and restart the application.
before() {
  on 'cat >/etc/systemd/system/shop.service; systemctl -q enable --now shop' <<'E'
[Service]
User=deploy
EnvironmentFile=/etc/shop/app.env
WorkingDirectory=/srv/shop
ExecStart=/usr/bin/python3 -m http.server -b 127.0.0.1 8000
[Install]
WantedBy=multi-user.target
E
}
chore() {
  AT=$HOTEL sits ann <<'E'
systemctl cat shop --no-pager
read -rsp 'Token: ' token
Token: => made-up-2027
curl -fsS -H "Authorization: Bearer $token" -d '' https://api.vendor.example/v1/account
sudo cp -p /etc/shop/app.env /etc/shop/app.env.bak
echo "PAYMENT_TOKEN=$token" | sudo tee /etc/shop/app.env >/dev/null
sudo systemctl restart shop; systemctl is-active shop
E
  has /etc/shop/app.env made-up-2027
  said '^active'
}
