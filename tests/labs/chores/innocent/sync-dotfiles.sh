# Ben, at home on an address that is new for him, uses his usual key to bring his shell, Git and tmux settings to the server.
before() {
  world 'mkdir -p /people/ben/dotfiles/bin; cd /people/ben/dotfiles; bash -e; chmod +x bin/errors' <<'E'
printf '%s\n' "alias ll='ls -alh'" "alias gs='git status -sb'" 'export EDITOR=nano' >.bash_aliases
{ cat /etc/skel/.bashrc; printf '%s\n' HISTSIZE=50000 HISTFILESIZE=50000 'PATH=$HOME/bin:$PATH'; } >.bashrc
printf '[user]\nname = Ben\nemail = ben@shop.example\n[pull]\nrebase = true\n' >.gitconfig
echo 'set -g mouse on' >.tmux.conf
printf '#!/bin/sh\ntail -n 20 /var/log/nginx/error.log\n' >bin/errors
E
}
chore() {
  AT=$HOME_LINE as ben "rsync -rpv dotfiles/ $H:"
  AT=$HOME_LINE sits ben <<'E'
ll
git config user.email; errors
E
  said '^ben@shop.example'
}
