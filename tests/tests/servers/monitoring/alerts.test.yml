# For `promtool test rules`, beside a copy of packaging/monitoring/alerts.yml.
rule_files: [alerts.yml]
tests:
  - name: a healthy cluster at work raises nothing
    interval: 1m
    input_series:
      - {series: 'up{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'up{job="shop",instance="s1"}', values: 0x120}
      - {series: 'cordon_raft_has_leader{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_raft_member_up{job="cordon",instance="c1",member="c2"}', values: 1x120}
      - {series: 'cordon_raft_member_lag_entries{job="cordon",instance="c1",member="c2"}', values: 3x120}
      - {series: 'cordon_raft_term{job="cordon",instance="c1"}', values: 1x100 2x19}
      - {series: 'cordon_last_backup_timestamp_seconds{job="cordon",instance="c1"}', values: 60x120}
      - {series: 'cordon_archive_damage_total{job="cordon",instance="c1"}', values: 0x120}
      - {series: 'cordon_s3_undeleted_objects{job="cordon",instance="c1"}', values: 0x114 3x5}
      - {series: 'cordon_raft_commit_seconds_bucket{job="cordon",instance="c1",le="0.01"}', values: 0+9x120}
      - {series: 'cordon_raft_commit_seconds_bucket{job="cordon",instance="c1",le="+Inf"}', values: 0+9x120}
      - {series: 'cordon_disk_free_bytes{job="cordon",instance="c1",folder="raft"}', values: 50000-1x120}
      - {series: 'cordon_disk_size_bytes{job="cordon",instance="c1",folder="raft"}', values: 100000x120}
      - {series: 'cordon_disk_free_min_ratio{job="cordon",instance="c1",folder="raft"}', values: 0.05x120}
      - {series: 'cordon_agents{job="cordon",instance="c1",state="online"}', values: 90x120}
      - {series: 'cordon_agents{job="cordon",instance="c1",state="offline"}', values: 10x120}
      - {series: 'cordon_agents{job="cordon",instance="c1",state="revoked"}', values: 500x120}
      - {series: 'cordon_playbook_last_failure_timestamp_seconds{job="cordon",playbook="p",outcome="failed"}', values: 60x120}
      - {series: 'cordon_approval_oldest_age_seconds{job="cordon",kind="review"}', values: 0+60x120}
      - {series: 'cordon_calls_total{job="cordon",connection="edr",outcome="succeeded"}', values: 0+9x120}
      - {series: 'cordon_calls_total{job="cordon",connection="edr",outcome="failed"}', values: 0+1x120}
      - {series: 'cordon_hook_requests_total{job="cordon",outcome="refused"}', values: 0x114 1x5}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2h, exp_samples: []}

  - name: every alert can fire
    interval: 1m
    input_series:
      - {series: 'up{job="cordon",instance="c2"}', values: 0x120}
      - {series: 'up{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_raft_has_leader{job="cordon",instance="c1"}', values: 0x120}
      - {series: 'cordon_raft_member_up{job="cordon",instance="c1",member="c2"}', values: 0x120}
      - {series: 'cordon_member_problem{job="cordon",instance="c1",problem="clock"}', values: 1x120}
      - {series: 'cordon_raft_term{job="cordon",instance="c1"}', values: 1+1x120}
      - {series: 'cordon_raft_commit_seconds_bucket{job="cordon",instance="c1",le="1"}', values: 0+1x120}
      - {series: 'cordon_raft_commit_seconds_bucket{job="cordon",instance="c1",le="5"}', values: 0+9x120}
      - {series: 'cordon_raft_commit_seconds_bucket{job="cordon",instance="c1",le="+Inf"}', values: 0+9x120}
      - {series: 'cordon_disk_free_bytes{job="cordon",instance="c1",folder="raft"}', values: 4000x120}
      - {series: 'cordon_disk_size_bytes{job="cordon",instance="c1",folder="raft"}', values: 100000x120}
      - {series: 'cordon_disk_free_min_ratio{job="cordon",instance="c1",folder="raft"}', values: 0.05x120}
      - {series: 'cordon_evidence_bad_copies{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_last_backup_timestamp_seconds{job="cordon",instance="c1"}', values: -200000x120}
      - {series: 'cordon_archive_missing_batches{job="cordon",instance="c1"}', values: 2x120}
      - {series: 'cordon_archive_lost_batches{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_archive_damage_total{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_retention_paused{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_s3_failing{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_s3_bad_objects{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_s3_undeleted_objects{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_certificate_ends_soon{job="cordon",instance="c1",kind="ca",name="agent"}', values: 1x120}
      - {series: 'cordon_agents{job="cordon",instance="c1",state="online"}', values: 70x120}
      - {series: 'cordon_agents{job="cordon",instance="c1",state="offline"}', values: 30x120}
      - {series: 'cordon_agents_in_trouble{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_tasks_of_offline_hosts{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_emergency_stop{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_playbook_last_failure_timestamp_seconds{job="cordon",playbook="p",outcome="failed"}', values: _x119 7140}
      - {series: 'cordon_playbook_last_failure_timestamp_seconds{job="cordon",playbook="p",outcome="unknown"}', values: _x119 7140}
      - {series: 'cordon_approval_oldest_age_seconds{job="cordon",kind="tasks"}', values: 0+60x120}
      - {series: 'cordon_trigger_firings_pending{job="cordon",instance="c1"}', values: 1x120}
      - {series: 'cordon_connection_failing{job="cordon",instance="c1",connection="edr"}', values: 1x120}
      - {series: 'cordon_calls_total{job="cordon",connection="edr",outcome="succeeded"}', values: 0x120}
      - {series: 'cordon_calls_total{job="cordon",connection="edr",outcome="abandoned"}', values: 0+1x120}
      - {series: 'cordon_hook_requests_total{job="cordon",outcome="refused"}', values: 0+1x120}
      - {series: 'cordon_spans_total{job="cordon",outcome="dropped"}', values: 0+1x120}
    promql_expr_test:
      # The test that runs this file fills in the number of rules.
      - {expr: 'count(count by (alertname) (ALERTS{alertstate="firing"}))', eval_time: 2h, exp_samples: [{value: RULE_COUNT}]}
