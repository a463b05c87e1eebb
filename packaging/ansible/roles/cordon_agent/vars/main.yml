# The lines before the last come from ssh or sudo.
cordon_agent_before: "{{ cordon_agent_first_look.stdout_lines | last | from_json }}"
cordon_agent_after: "{{ cordon_agent_second_look.stdout_lines | default(cordon_agent_first_look.stdout_lines) | last | from_json }}"
cordon_agent_package: "{{ cordon_agent_deb if cordon_agent_before.kind == 'deb' else cordon_agent_rpm }}"
cordon_agent_copy: /var/cache/cordon-agent.{{ cordon_agent_before.kind }}
