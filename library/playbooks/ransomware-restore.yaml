# A part of ransomware-response. In an outbreak, one run of it restores all hosts, so that people approve once.
playbook: ransomware-restore
version: 1
info: {attack: [T1486], category: malware, impact: 90, tlp: amber, owner: soc, description: Restores encrypted hosts from their backups}
inputs:
  incident: {type: string}
  hosts: {type: list<host>, min: 1}
  point: {type: timestamp}              # when the files were last known to be good
targets:
  infected: {hosts: "${inputs.hosts}"}
let:
  without_backup: steps.backups.items.filter(t, t.status != "succeeded")
steps:
  backups:                    # names the snapshots and their age for the approvers
    targets: infected
    do: backup.plan
    with: &files {point: "${inputs.point}", paths: "${config.data_paths}"}
    strategy: {max_parallel: 50, fail_when: &when_all_have_ended ok + failed + unknown == total && ok < total}
    retry: &unless_hopeless {max: 2, initial: 1m, when: '!(error.code in ["no_repository", "no_secret", "not_found", "outdated", "changed"])'}
    timeout: {queue: 5m}      # all hosts wait for the last one
    on_failure: continue      # `no_backup` fails the run, after the other hosts are restored
  tell_no_backup:
    needs: [backups.done]
    when: size(without_backup) > 0
    notify:
      to: &everybody ["webhook:${coalesce(config.pager, 'pagerduty')}", "webhook:${coalesce(config.chat, 'slack')}"]
      severity: critical
      text: >-
        ${inputs.incident}: ${size(without_backup)} host(s) are NOT restored.
        ${without_backup.take(5).map(t, t.target.id + ": " + coalesce(t.error.message, t.status).truncate(300)).join("; ")}
    retry: {max: 5, initial: 2s}
    on_failure: continue
  restore:                    # it overwrites files, so the cluster's policy asks two approvers
    needs: [backups]
    targets: infected
    do: backup.restore
    with: {<<: *files, snapshots: "${steps.backups.here.output.snapshots}"}
    strategy: {barrier: true, max_parallel: 20, fail_when: *when_all_have_ended}
    retry: *unless_hopeless
    timeout: {attempt: 6h, heartbeat: 5m}
    on_failure: {notify: *everybody}
  no_backup:
    needs: [tell_no_backup.done, restore.done]
    when: size(without_backup) > 0
    do: incident.update
    with: {incident: "${inputs.incident}", tasks: ["Restore the hosts for which run ${run.id} found no backup"]}
    expect: size(without_backup) == 0
