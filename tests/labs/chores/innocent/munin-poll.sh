# The team's Munin server polls the node, which runs Debian's stock plugins.
before() { on "echo 'cidr_allow ${FROM[monitor]}/32' >>/etc/munin/munin-node.conf; systemctl start munin-node"; }
chore() {
  as monitor "{
    echo list
    for plugin in cpu df load memory processes threads open_files if_eth0 exim_mailqueue users uptime; do
      printf 'config %s\nfetch %s\n' \$plugin \$plugin
    done
    echo quit
  } | nc -w 30 -s ${FROM[monitor]} $HOST 4949 | grep -F .value"
  said '^load.value'
}
