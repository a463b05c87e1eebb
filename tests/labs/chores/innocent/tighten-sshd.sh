# Ben turns off passwords and root's login in sshd, and tries a new login afterwards.
chore() {
  sits ben <<'E'
sudo sshd -T | grep -E '^(passwordauth|permitroot|maxauth|x11f)'
printf 'PasswordAuthentication no\nPermitRootLogin no\nMaxAuthTries 4\nX11Forwarding no\n' | sudo tee /etc/ssh/sshd_config.d/10-team.conf
sudo sshd -t && sudo systemctl reload ssh
E
  as ben "ssh $H sudo sshd -T | grep ^passwordauth"
  said '^passwordauthentication no'
}
