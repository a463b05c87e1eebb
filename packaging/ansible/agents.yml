# Installs, enrols and upgrades agents in waves. One host that fails stops all later waves.
#   ansible-playbook -i INVENTORY agents.yml -e cordon_agent_deb=/path/to/cordon-agent.deb
- name: Cordon agents
  hosts: all
  serial: "{{ cordon_agent_waves | default([1, '10%', '25%']) }}"
  max_fail_percentage: 0
  gather_facts: false
  become: true
  roles: [cordon_agent]
