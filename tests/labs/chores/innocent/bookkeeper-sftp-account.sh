# Ann makes an account that can only use SFTP for Cara, the bookkeeper, who then fetches the invoices from the office.
before() { on 'mkdir /srv/shop/invoices; for i in 1 2 3; do echo "Invoice $i" >/srv/shop/invoices/$i.txt; done'; }
chore() {
  sits ann <<E
sudo useradd -m -s /usr/sbin/nologin books; sudo install -d -m700 -o books /home/books/.ssh
echo '$(key cara)' | sudo tee /home/books/.ssh/authorized_keys
sudo mkdir -p /srv/sftp/books; sudo cp -r /srv/shop/invoices /srv/sftp/books/
printf 'Match User books\n  ChrootDirectory /srv/sftp/books\n  ForceCommand internal-sftp\n  AllowTcpForwarding no\n' | sudo tee -a /etc/ssh/sshd_config
sudo sshd -t && sudo systemctl reload ssh
E
  as cara "echo 'get -r invoices' | sftp -b - books@$H; cat invoices/*"
  said '^Invoice 3'
}
