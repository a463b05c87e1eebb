# The nightly ansible-pull, as for months, fetches the team's playbook, finds little to do, and applies a new setting of nginx.
before() {
  world 'mkdir /tmp/config; cat >/tmp/config/local.yml' <<'E'
- hosts: localhost
  gather_facts: false
  tasks:
  - user: {name: deploy, shell: /bin/bash}
  - file: {path: /etc/shop/app.env, mode: '600'}
  - copy: {dest: /etc/nginx/conf.d/tokens.conf, content: "server_tokens off;\n", mode: '644'}
    notify: reload
  handlers:
  - {name: reload, service: {name: nginx, state: reloaded}}
E
  world "mkdir -p /srv/live/$VENDOR; cd /tmp/config; git init -q; git add .; git commit -qm 'Hide the version'
    git clone -q --bare . /srv/live/$VENDOR/config.git; git -C /srv/live/$VENDOR/config.git update-server-info"
  on 'git clone -q https://git.vendor.example/config.git /var/lib/config'
  nightly configure root <<'E'
LANG=C.UTF-8 ansible-pull --full -U https://git.vendor.example/config.git -C main -d /var/lib/config -i localhost, local.yml
E
}
chore() {
  night configure
  has /etc/nginx/conf.d/tokens.conf 'server_tokens off'
}
