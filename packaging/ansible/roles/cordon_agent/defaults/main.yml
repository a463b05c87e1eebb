# The packages, as absolute paths on the control node. Each host needs the one of its kind.
cordon_agent_deb: ""
cordon_agent_rpm: ""
# The command on the control node, with an admin's context, such as [cordon, --context, production].
cordon_agent_command: [cordon]
# How long a host has to come online with the package's version.
cordon_agent_wait_seconds: 120

# These count when a host enrols.
cordon_agent_labels: {}
cordon_agent_allow_logs: true
# New hosts keep a record of their programs, connections and files, in at most 256 MiB.
cordon_agent_recorder: true
# Let auditd record programs and connections on the hosts that this role enrols.
cordon_agent_audit_rules: false
# A host chooses its id from its host name. The role confirms that id only if it is this one.
cordon_agent_id: "{{ inventory_hostname_short | lower }}"
