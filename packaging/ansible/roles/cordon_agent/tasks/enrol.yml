# Each host gets its own token, which works once. It is in no variable, argument or log of Ansible.
- name: Make a private folder
  ansible.builtin.tempfile:
    state: directory
  delegate_to: localhost
  become: false
  register: cordon_agent_folder

- name: Enrol with an installer
  block:
    - name: Write the installer
      ansible.builtin.command:
        argv: >-
          {{ cordon_agent_command
          + ['agent', 'installer', '--no-agent', '--uses', '1', '--ttl', '1h', '--to', cordon_agent_folder.path ~ '/enrol.sh']
          + (['--audit-rules'] if cordon_agent_audit_rules | bool else [])
          + (['--allow-logs'] if cordon_agent_allow_logs | bool else [])
          + ([] if cordon_agent_recorder | bool else ['--no-recorder'])
          + cordon_agent_labels.items() | map('join', '=') | map('regex_replace', '^', '--label=') | list }}
      delegate_to: localhost
      become: false
      changed_when: true

    - name: Run the installer
      ansible.builtin.script: "{{ cordon_agent_folder.path | quote }}/enrol.sh"
  always:
    - name: Delete the installer
      ansible.builtin.file:
        path: "{{ cordon_agent_folder.path }}"
        state: absent
      delegate_to: localhost
      become: false
