- name: Look at the host
  ansible.builtin.script: state.sh
  register: cordon_agent_first_look
  changed_when: false
  check_mode: false

- name: Require a package of its kind
  ansible.builtin.assert:
    that: cordon_agent_package is file
    fail_msg: Set cordon_agent_{{ cordon_agent_before.kind }} to the absolute path of the package
    quiet: true

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ cordon_agent_package }}"
    dest: "{{ cordon_agent_copy }}"
    mode: "0644"

- name: Bring the agent online
  ansible.builtin.import_tasks: agent.yml
  when: not ansible_check_mode
