# Ann gives the host its first nftables firewall, which admits SSH, the web and the team's network.
before() {
  world 'cat >/people/ann/nftables.conf' <<'E'
#!/usr/sbin/nft -f
flush ruleset
table inet filter {
  chain input {
    type filter hook input priority 0; policy drop;
    iif lo accept
    ct state established,related accept
    ip saddr 10.20.0.0/16 accept
    meta l4proto { icmp, ipv6-icmp } accept
    tcp dport { 22, 80, 443 } accept
  }
}
E
}
chore() {
  as ann "scp nftables.conf $H:"
  sits ann <<'E'
sudo ss -tulnp; sudo nft list ruleset
sudo nft -cf nftables.conf && sudo install -b nftables.conf /etc/nftables.conf
sudo systemctl enable --now nftables; sudo nft list ruleset
E
  said 'policy drop'
  visit / -o /dev/null
}
