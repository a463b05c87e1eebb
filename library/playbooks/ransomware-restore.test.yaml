# Every branch of ransomware-restore.
playbook: ransomware-restore
fleet: {a1: {}, a2: {}}
inputs: {incident: INC-9, hosts: [a1, a2], point: "2026-01-04T00:00:00Z"}
config: {data_paths: [/home, /srv]}
fakes:
  backups: &found {output: {host: a1, snapshots: &snapshots [{id: 5f2c9a01, time: "2026-01-03T03:00:00Z", age: 1d}], skipped: []}}
  restore: &restored {output: {host: a1, restored_from: "2026-01-04T00:00:00Z"}}
  no_backup: {output: {id: INC-9, status: open}}

cases:
  each host is restored from the snapshots that it named:
    expect:
      run: succeeded
      asked: [{step: restore, host: a1, with: {paths: [/home, /srv], point: "2026-01-04T00:00:00Z", snapshots: *snapshots}, times: 1}]

  a host without a backup does not hold back the others:
    fakes: {backups: [{host: a2, error: not_found}, *found], tell_no_backup: {error: unavailable}}
    expect: {run: failed, asked: [{step: restore, host: a1, times: 1}, {step: restore, host: a2, times: 0}]}

  without a repository, people hear the cause and approve nothing:
    inputs: {hosts: [a1]}
    fakes: {backups: {error: no_repository, message: it has no repository}}
    expect:
      run: failed
      asked: [{step: backups, times: 1}, {step: restore, times: 0}, {step: no_backup, times: 1}]
      notified: [{to: "webhook:pagerduty", text: "1 host(s) are NOT restored. a1: it has no repository", times: 1}]

  a restore that cannot succeed is not tried again:
    fakes: {restore: [{host: a1, error: changed}, *restored]}
    expect: {run: failed, steps: {restore: {hosts: {a1: {status: failed, attempts: 1}, a2: succeeded}}}}
