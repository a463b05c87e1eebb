- hosts: web
  tasks: [{name: Restart, service: {name: nginx, state: restarted}}]
