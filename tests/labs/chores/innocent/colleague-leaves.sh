# Ann, at home on an address that is new for her, uses her usual key to archive and remove the account of a colleague who has left.
before() {
  on 'useradd -m -s /bin/bash -G sudo cara; echo "Notes for the handover" >/home/cara/notes.txt; echo "0 7 * * 1 df -h" | crontab -u cara -'
  admit cara
  admit deploy cara
  habit login cara "${FROM[cara]}" cara
}
chore() {
  AT=$HOME_LINE sits ann <<'E'
id cara; lastlog -u cara; pgrep -u cara; sudo crontab -l -u cara
sudo tar -czf /var/backups/cara-home.tar.gz -C /home cara
sudo deluser --remove-home cara
sudo sh -c 'grep -l cara@shop /home/*/.ssh/authorized_keys'
sudo sed -i '/cara@shop/d' /home/deploy/.ssh/authorized_keys; id cara
E
  said 'no such user'
  on '! grep -q cara@shop /home/deploy/.ssh/authorized_keys'
}
